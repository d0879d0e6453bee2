package io.gsonfire;

public interface TypeSelector<T> {
    Class<? extends T> getClassForElement(com.google.gson.JsonElement element);
}
