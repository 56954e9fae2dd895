package dev.varve.storage.log;

/**
 * What the manifest records of a value segment.
 *
 * @param id its id
 * @param sizeBytes size of its file
 * @param originalBytes size that its frames would have without compression
 */
public record ValueSegmentInfo(long id, long sizeBytes, long originalBytes) {}
