package dev.varve.testkit.network;

/**
 * The behaviour of one direction of a link. Faults that TCP hides are not simulated: bytes are never lost or reordered.
 *
 * @param cut nothing passes; data sent in the meantime passes later
 * @param delayNanos the delay of each piece of up to 64 KiB; pieces are delayed one after another
 * @param jitterNanos the maximum additional delay, random for each piece
 * @param bytesPerSecond the speed of the link; 0 for no limit
 * @param resetShare the share of pieces, 0 to 1, at which the connection is reset
 * @param repeatShare the share of frames, 0 to 1, that arrive twice; requires a proxy that knows frames
 */
public record Conditions(
        boolean cut, long delayNanos, long jitterNanos, long bytesPerSecond, double resetShare, double repeatShare) {

    /** Everything passes at once. */
    public static final Conditions GOOD = new Conditions(false, 0, 0, 0, 0, 0);

    /** Nothing passes. */
    public static final Conditions CUT = new Conditions(true, 0, 0, 0, 0, 0);

    public static Conditions delayed(long delayNanos, long jitterNanos) {
        return new Conditions(false, delayNanos, jitterNanos, 0, 0, 0);
    }

    public static Conditions slow(long bytesPerSecond) {
        return new Conditions(false, 0, 0, bytesPerSecond, 0, 0);
    }

    public static Conditions resetting(double share) {
        return new Conditions(false, 0, 0, 0, share, 0);
    }

    public static Conditions repeating(double share) {
        return new Conditions(false, 0, 0, 0, 0, share);
    }
}
