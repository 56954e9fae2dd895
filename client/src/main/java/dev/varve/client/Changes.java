package dev.varve.client;

import java.util.List;

/**
 * One write, as a {@link Watch} reports it. A batch is one write.
 *
 * @param revision the revision of the write. Another watch can continue after it
 * @param changes its changes of the watched keys
 */
public record Changes(String revision, List<Change> changes) {}
