package dev.varve.service.offences;

import dev.varve.redis.RedisNode;

/** A class of the core that uses a feature. */
public final class FeatureUser {

    /** Uses the feature in a nested class. */
    public Runnable use() {
        return new Runnable() {
            @Override
            public void run() {
                var _ = new RedisNode();
            }
        };
    }
}
