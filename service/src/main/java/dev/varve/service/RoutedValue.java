package dev.varve.service;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;

/** Takes a {@link ValueRead} to a replica. */
final class RoutedValue extends RoutedRead {

    private static final int ABSENT = 0;
    private static final int VALUE = 1;
    private static final int LENGTH = 2;
    private static final int UNCHANGED = 3;

    private final byte[] key;
    private final boolean lengthOnly;
    private final ValueReader reader;

    RoutedValue(ShardReads reads, Caller caller, ReadTerms terms, byte[] key, boolean lengthOnly, ValueReader reader) {
        super(reads, caller, terms, reader);
        this.key = key;
        this.lengthOnly = lengthOnly;
        this.reader = reader;
    }

    @Override
    byte[] homeKey() {
        return key;
    }

    @Override
    void begin(Reading reading) {
        new ValueRead(reading, key, reader, lengthOnly).begin();
    }

    @Override
    boolean ask(BodyWriter out) {
        caller.current().require(Permission.READ, key);
        RevisionToken known = terms.known();
        ReadCodec.flag(out.u8(ReadCodec.VALUE).longBytes(key), lengthOnly);
        ReadCodec.flag(out, known != null);
        if (known != null) {
            out.i64(known.incarnation()).i64(known.revision());
        }
        return true;
    }

    /** No stored key is as long as a question that cannot be sent. */
    @Override
    void span() {
        reader.absent();
    }

    static RoutedValue received(SentRead.Call call, Caller caller, ReadTerms terms, BodyReader in) {
        byte[] key = in.longBytes();
        boolean lengthOnly = ReadCodec.flag(in);
        RevisionToken known = ReadCodec.flag(in) ? new RevisionToken(in.i64(), in.i64()) : null;
        ReadTerms all = new ReadTerms(terms.consistency(), null, known, terms.deadlineNanos());
        return new RoutedValue(call.reads(), caller, all, key, lengthOnly, new Answer(call));
    }

    private static final class Answer extends SentRead implements ValueReader {

        Answer(Call call) {
            super(call);
        }

        @Override
        public void value(byte[] value, long keyRevision, long expiresInMillis, long revision, long lag) {
            answer(
                    value.length,
                    out -> out.u8(VALUE)
                            .longBytes(value)
                            .i64(keyRevision)
                            .i64(expiresInMillis)
                            .i64(revision)
                            .i64(lag));
        }

        @Override
        public void length(int valueBytes, long keyRevision, long expiresInMillis, long revision, long lag) {
            answer(
                    0,
                    out -> out.u8(LENGTH)
                            .i32(valueBytes)
                            .i64(keyRevision)
                            .i64(expiresInMillis)
                            .i64(revision)
                            .i64(lag));
        }

        @Override
        public void unchanged(long keyRevision, long expiresInMillis) {
            answer(0, out -> out.u8(UNCHANGED).i64(keyRevision).i64(expiresInMillis));
        }

        @Override
        public void absent() {
            answer(0, out -> out.u8(ABSENT));
        }
    }

    @Override
    void answered(BodyReader in, int shard, String node) {
        switch (in.u8()) {
            case VALUE -> reader.value(in.longBytes(), in.i64(), in.i64(), in.i64(), in.i64());
            case LENGTH -> reader.length(in.i32(), in.i64(), in.i64(), in.i64(), in.i64());
            case UNCHANGED -> reader.unchanged(in.i64(), in.i64());
            case ABSENT -> reader.absent();
            default -> throw new IllegalArgumentException("unknown answer to the read of a value");
        }
    }
}
