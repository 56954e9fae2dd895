package dev.varve.sequencer.offences;

/** Takes its memory from the whole heap, which a replica must not do. It is never run. */
public final class WholeHeap {
    WholeHeap() {}

    long bytes() {
        return Runtime.getRuntime().maxMemory();
    }
}
