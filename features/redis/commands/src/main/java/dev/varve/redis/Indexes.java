package dev.varve.redis;

/** A range of indexes or ranks as a client gives it: both ends are inclusive, and -1 is the last element. */
record Indexes(long start, long stop) {

    /** Parses an argument and the next one. */
    static Indexes parse(Arguments arguments, int index) {
        return new Indexes(arguments.number(index), arguments.number(index + 1));
    }

    /** Returns the first index of the range among so many elements. */
    long first(long size) {
        return Math.max(0, start < 0 ? size + start : start);
    }

    /** Returns how many of so many elements lie in the range. */
    long count(long size) {
        long last = Math.min(size - 1, stop < 0 ? size + stop : stop);
        return last < first(size) ? 0 : last - first(size) + 1;
    }
}
