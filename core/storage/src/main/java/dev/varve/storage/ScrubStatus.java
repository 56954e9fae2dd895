package dev.varve.storage;

import dev.varve.storage.maintenance.Scrubber;
import dev.varve.storage.versions.Damages;
import java.util.List;

/**
 * The known damage to the files of a store, and the progress of the scrub, which reads all of them in passes. Counters
 * start when the store is opened.
 *
 * @param running true during a pass
 * @param passes how many passes have ended
 * @param files how many files the current pass has read, or the last one if none is running
 * @param bytes the same in bytes
 * @param found how many damaged places a pass, a read or a merge has found
 * @param repaired how many of them were repaired
 * @param damages the places that are damaged now; a few for each file
 */
public record ScrubStatus(
        boolean running, long passes, long files, long bytes, long found, long repaired, List<Damage> damages) {

    public ScrubStatus {
        damages = List.copyOf(damages);
    }

    static ScrubStatus of(Scrubber.Progress progress, Damages damages) {
        return new ScrubStatus(
                progress.running(),
                progress.passes(),
                progress.files(),
                progress.bytes(),
                damages.found(),
                damages.repaired(),
                damages.places().stream()
                        .map(place -> new Damage(place.file(), place.offset(), place.reason()))
                        .toList());
    }

    /**
     * A damaged place.
     *
     * @param file the name of the file
     * @param offset where in it, in bytes
     * @param reason what is wrong there
     */
    public record Damage(String file, long offset, String reason) {
        @Override
        public String toString() {
            return file + " at offset " + offset + ": " + reason;
        }
    }
}
