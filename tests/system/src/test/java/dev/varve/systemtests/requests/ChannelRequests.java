package dev.varve.systemtests.requests;

/** The rows of {@link Requests} for channels. Publishing comes first, so that no subscriber gets a message. */
final class ChannelRequests {

    static final String REDIS = """
            WRITE publish $key $value
            WRITE spublish $key 1
            READ pubsub numsub <$key>
            READ pubsub shardnumsub $key
            LOGIN pubsub channels $text
            LOGIN pubsub channels
            LOGIN pubsub shardchannels
            LOGIN pubsub numpat
            LOGIN pubsub help
            READ subscribe $key
            READ ssubscribe $key
            LOGIN psubscribe $text
            LOGIN unsubscribe $key
            LOGIN sunsubscribe
            LOGIN punsubscribe
            """;

    private ChannelRequests() {}
}
