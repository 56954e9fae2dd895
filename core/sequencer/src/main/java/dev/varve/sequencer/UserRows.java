package dev.varve.sequencer;

import dev.varve.storage.format.FrameEncoder;
import java.util.Set;

/** The rows of a change that leaves all users as they are, except the named ones. */
public record UserRows(Set<String> names, SystemRows rows) implements SystemRows {

    @Override
    @SuppressWarnings("exports") // FrameEncoder is exported only to some modules.
    public FrameEncoder addTo(FrameEncoder frames) {
        return rows.addTo(frames);
    }
}
