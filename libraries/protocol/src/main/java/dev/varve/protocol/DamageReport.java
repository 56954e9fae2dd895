package dev.varve.protocol;

import java.util.List;

/**
 * Damage to the files of a node, and the scrub that looks for it: the answer of {@value Routes#DAMAGE}. Counters start
 * when the store is opened.
 *
 * @param running true while a scrub is running
 * @param passes how many scrubs have ended
 * @param files how many files the current scrub, or the last one, has read
 * @param bytes how many bytes it has read
 * @param found how many damaged places were found, by scrubs, reads or merges
 * @param repaired how many of them were repaired
 * @param places the damaged places that are left, a few of each file
 */
public record DamageReport(
        boolean running, long passes, long files, long bytes, long found, long repaired, List<Place> places) {

    public DamageReport {
        places = List.copyOf(places);
    }

    /**
     * A damaged place.
     *
     * @param file the name of the file
     * @param offset where in the file, in bytes
     * @param reason what is wrong there
     */
    public record Place(String file, long offset, String reason) {

        private void write(JsonWriter json) {
            json.text("file", file);
            json.number("offset", offset);
            json.text("reason", reason);
        }

        private static Place read(JsonFields json) {
            return new Place(json.text("file"), json.number("offset"), json.text("reason"));
        }
    }

    public String toJson() {
        return JsonWriter.line(json -> {
            json.flag("running", running);
            json.number("passes", passes);
            json.number("files", files);
            json.number("bytes", bytes);
            json.number("found", found);
            json.number("repaired", repaired);
            json.objects("damages", places, Place::write);
        });
    }

    /** Reads the answer of a server of any version. */
    public static DamageReport parse(String text) {
        JsonFields json = JsonFields.parse(text);
        return new DamageReport(
                json.flag("running"),
                json.number("passes"),
                json.number("files"),
                json.number("bytes"),
                json.number("found"),
                json.number("repaired"),
                json.objects("damages", Place::read));
    }
}
