package dev.varve.sequencer.quotas;

import java.util.Arrays;

/** What a quota does when its prefix is full. The numbers are stored, and never change. */
public enum WhenFull {
    /** Refuses writes. */
    REFUSE(0, "refuse"),
    /** Evicts any keys. */
    EVICT(1, "evict"),
    /** Evicts keys that have a deadline, and refuses writes when the others fill the prefix. */
    EVICT_EXPIRING(2, "evict-expiring");

    private final int number;
    private final String text;

    WhenFull(int number, String text) {
        this.number = number;
        this.text = text;
    }

    /**
     * Returns the constant with a number.
     *
     * @throws IllegalArgumentException if this version has none
     */
    public static WhenFull of(int number) {
        return Arrays.stream(values())
                .filter(each -> each.number == number)
                .findFirst()
                .orElseThrow(() -> new IllegalArgumentException("a quota has the unknown action " + number));
    }

    /** Returns the constant with a {@link #text}. There must be one. */
    public static WhenFull named(String text) {
        return Arrays.stream(values())
                .filter(each -> each.text.equals(text))
                .findFirst()
                .orElseThrow();
    }

    public int number() {
        return number;
    }

    /** Returns the name in requests, answers and metrics. */
    public String text() {
        return text;
    }

    /** Returns whether a key may be evicted. Its deadline is 0 if it has none. */
    public boolean mayEvict(long deadlineMicros) {
        return this == EVICT || (this == EVICT_EXPIRING && deadlineMicros != 0);
    }
}
