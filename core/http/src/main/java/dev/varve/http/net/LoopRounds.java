package dev.varve.http.net;

import dev.varve.storage.io.DeviceQueue;
import io.netty.channel.SelectStrategy;
import io.netty.util.IntSupplier;

/**
 * Counts the rounds of an event loop, and decides for what the loop waits in each. While the device reads for the loop,
 * it waits for the device and polls its sockets, since a selector cannot wait for both. Used only on that loop.
 */
final class LoopRounds implements SelectStrategy {

    /** The longest time for which an idle loop waits for the device, before it looks for other work. */
    private static final long DEVICE_WAIT_NANOS = 200_000;

    private final DeviceQueue device;
    private long round;

    LoopRounds(DeviceQueue device) {
        this.device = device;
    }

    DeviceQueue device() {
        return device;
    }

    /** The number of the loop's present round. In each round it looks for input once. */
    long round() {
        return round;
    }

    @Override
    public int calculateStrategy(IntSupplier selectNow, boolean hasTasks) throws Exception {
        round++;
        if (!device.submit()) {
            return hasTasks ? selectNow.get() : SELECT;
        }
        int ready = selectNow.get();
        device.reap(hasTasks || ready > 0 ? 0 : DEVICE_WAIT_NANOS);
        return ready;
    }
}
