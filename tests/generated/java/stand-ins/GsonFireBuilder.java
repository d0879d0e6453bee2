package io.gsonfire;

/** The client's only selector decodes a `Step`, which no response contains. */
public class GsonFireBuilder {
    public <T> GsonFireBuilder registerTypeSelector(Class<T> type, TypeSelector<T> selector) {
        return this;
    }

    public com.google.gson.GsonBuilder createGsonBuilder() {
        return new com.google.gson.GsonBuilder();
    }
}
