package dev.varve.protocol;

import java.util.Map;

/**
 * A right of a user. Its JSON is an object with one field, such as <code>{"read":"conf/"}</code> or
 * <code>{"admin":true}</code>.
 *
 * @param name {@code read}, {@code write}, {@code monitor} or {@code admin}. A newer server may know others
 * @param prefix the prefix of the keys; empty for all keys, and if the right is not about keys
 */
public record UserRight(String name, String prefix) {

    /** Returns whether the right has a prefix, which may be empty. */
    public boolean isForKeys() {
        return name.equals("read") || name.equals("write") || !prefix.isEmpty();
    }

    void write(JsonWriter json) {
        if (isForKeys()) {
            json.text(name, prefix);
        } else {
            json.flag(name, true);
        }
    }

    static UserRight read(JsonFields json) {
        if (json.all().size() != 1) {
            throw new UnexpectedAnswerException("a right does not have exactly one field");
        }
        Map.Entry<String, Object> field = json.all().entrySet().iterator().next();
        return new UserRight(field.getKey(), field.getValue() instanceof String prefix ? prefix : "");
    }
}
