package dev.varve.service.keys;

import dev.varve.service.ReadRequest;

/** Receives the entries of one range. */
public interface RangeReader extends ReadRequest {

    /**
     * The state is new enough.
     *
     * @param entries belongs to the reader, who has to close it
     * @param revision the state has at least this revision
     * @param lag by how many log entries this node is behind the leader; -1 if that is unknown
     */
    void range(RangeEntries entries, long revision, long lag);
}
