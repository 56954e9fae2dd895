package dev.varve.storage.index.offences;

import dev.varve.storage.format.offences.Offences;

/** A class of a higher layer, for one of a lower layer to use. */
public final class Higher {
    private Higher() {}

    static Class<?> circle() {
        return Offences.class;
    }
}
