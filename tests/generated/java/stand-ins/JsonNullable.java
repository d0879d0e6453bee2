package org.openapitools.jackson.nullable;

/** The models name it only in private methods that nothing calls. */
public abstract class JsonNullable<T> {
    public abstract boolean isPresent();

    public abstract T get();
}
