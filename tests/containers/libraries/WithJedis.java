import java.util.List;
import java.util.Scanner;
import java.util.concurrent.CompletableFuture;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.RedisClient;
import redis.clients.jedis.exceptions.JedisException;

/** An application on Jedis with default settings. ../libraries.py describes its arguments and output. */
public class WithJedis {
    private static final String SCRIPT = "return {redis.call('GET', KEYS[1]), redis.call('GET', KEYS[2])}";

    public static void main(String[] arguments) throws InterruptedException {
        var address = HostAndPort.from(arguments[0]);
        var list = arguments[1];
        var input = CompletableFuture.runAsync(() -> new Scanner(System.in).hasNext());
        try (var client = RedisClient.create(address.getHost(), address.getPort(), null, System.getenv("REDIS_PASSWORD"))) {
            work(client, list, "before");
            for (int n = 0; !input.isDone(); n++) {
                try {
                    client.rpush(list, Integer.toString(n));
                    System.out.println("ok " + n);
                } catch (JedisException error) {
                    System.out.println("error " + error.getClass().getSimpleName() + ": " + error.getMessage());
                }
                Thread.sleep(50);
            }
            work(client, list, "after");
        }
    }

    /** Uses keys of different hash slots at once, and throws on an error or a wrong reply. */
    private static void work(RedisClient client, String list, String value) {
        var a = list + ":{a}";
        var b = list + ":{b}";
        try (var multi = client.multi()) {
            multi.set(a, value);
            multi.set(b, "b");
            expect("EXEC", multi.exec(), List.of("OK", "OK"));
        }
        expect("MGET", client.mget(a, b), List.of(value, "b"));
        expect("script", client.eval(SCRIPT, 2, a, b), List.of(value, "b"));
        expect("DEL", client.del(a, b), 2L);
    }

    private static void expect(String command, Object reply, Object expected) {
        if (!expected.equals(reply)) {
            throw new AssertionError(command + " returns " + reply + " instead of " + expected);
        }
    }
}
