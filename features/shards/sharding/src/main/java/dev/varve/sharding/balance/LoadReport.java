package dev.varve.sharding.balance;

import java.util.List;

/**
 * The requests that one node has got from its clients since its last report. A request counts for the shard of its
 * first key.
 *
 * @param millis the time since the last report; 0 for the first one
 * @param shards those with requests
 */
public record LoadReport(long millis, List<Shard> shards) {

    /**
     * The estimated requests for one shard.
     *
     * @param severalKeys how many of them had more than one key
     * @param keys a random sample of their keys; none unless the last question has named the shard
     */
    public record Shard(int id, long requests, long severalKeys, List<byte[]> keys) {}
}
