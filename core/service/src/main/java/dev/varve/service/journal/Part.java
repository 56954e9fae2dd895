package dev.varve.service.journal;

import dev.varve.storage.format.Checksum;

/** A part of the journal that nodes compare and exchange as a whole. Nodes that have merged it have equal bytes. */
interface Part {

    /** The encoded form of a part, and its checksum. */
    final class Encoded {
        final byte[] bytes;
        final int checksum;

        Encoded(byte[] bytes) {
            this.bytes = bytes;
            this.checksum = Checksum.of(bytes, 0, bytes.length);
        }
    }

    Encoded encoded();

    /** Adds what another node or the file has. Repetitions change nothing. */
    void merge(byte[] encoded);

    /** Returns a value that stays equal until the part has a change that must be saved at once. */
    Object essence();
}
