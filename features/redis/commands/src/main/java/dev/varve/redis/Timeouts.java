package dev.varve.redis;

/** The timeouts of blocking pops, which are given in seconds. */
final class Timeouts {

    /** Redis refuses a timeout that overflows when it is added to the time of day. */
    private static final double MILLIS_MAX = 0x1p63 - 0x1p41;

    private Timeouts() {}

    /** Returns a timeout in milliseconds, rounded up; 0 for none. */
    static long millis(Arguments arguments, int index) {
        Double seconds = Doubles.parse(arguments.bytes(index));
        if (seconds == null) {
            throw new CommandException("ERR timeout is not a float or out of range");
        }
        double millis = Math.ceil(seconds * 1000);
        if (millis > MILLIS_MAX) {
            throw new CommandException("ERR timeout is out of range");
        } else if (millis < 0) {
            throw new CommandException("ERR timeout is negative");
        }
        return (long) millis;
    }
}
