package dev.varve.storage.log;

import dev.varve.storage.format.StoreId;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.Ticker;
import java.nio.file.Path;

/**
 * The configuration with which a log is opened.
 *
 * @param files the file system
 * @param ticker measures fsyncs
 * @param directory the directory of the segments
 * @param storeId the store to which they belong
 * @param group the Raft group of the log's entries
 * @param segmentBytes largest usual size of new segments
 * @param segmentBytesMax size up to which they grow in a very large store
 * @param registry records the segments
 * @param listener notified of fsyncs
 * @param changeBytes the most log that a single node keeps for those who follow its changes; 0 for none, and for a
 *     member of a group
 * @param disk the store's place among those that share the disk
 * @param guard checks before each durable write that the store still owns the directory
 */
public record LogConfig(
        FileSystem files,
        Ticker ticker,
        Path directory,
        StoreId storeId,
        int group,
        int segmentBytes,
        int segmentBytesMax,
        SegmentRegistry registry,
        LogListener listener,
        long changeBytes,
        SharedDisk.Seat disk,
        FileSystem.Guard guard) {

    /** Creates the configuration of a lone log that keeps nothing for those who follow its changes. */
    public LogConfig(
            FileSystem files,
            Ticker ticker,
            Path directory,
            StoreId storeId,
            int group,
            int segmentBytes,
            SegmentRegistry registry,
            LogListener listener) {
        this(
                files,
                ticker,
                directory,
                storeId,
                group,
                segmentBytes,
                segmentBytes,
                registry,
                listener,
                0,
                new SharedDisk().join(true),
                FileSystem.Guard.NONE);
    }
}
