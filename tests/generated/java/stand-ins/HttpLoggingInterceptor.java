package okhttp3.logging;

/** The client uses it only after `setDebugging(true)`. */
public class HttpLoggingInterceptor implements okhttp3.Interceptor {
    public enum Level { BODY }

    public void setLevel(Level level) {}

    @Override
    public okhttp3.Response intercept(Chain chain) {
        throw new UnsupportedOperationException();
    }
}
