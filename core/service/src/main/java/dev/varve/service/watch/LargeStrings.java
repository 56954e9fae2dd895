package dev.varve.service.watch;

/** What a watch reports for a change of a chunked string. */
public enum LargeStrings {
    /** The value. The watch ends if that is not available. */
    VALUE,
    /** The value if it is available, and otherwise the size. */
    VALUE_OR_SIZE,
    /** The size. */
    SIZE
}
