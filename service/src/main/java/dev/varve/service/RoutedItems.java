package dev.varve.service;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import java.util.List;

/** Takes an {@link ItemsRead} to a replica. */
final class RoutedItems extends RoutedRead {

    private final ItemsQuery query;
    private final ItemsReader reader;

    RoutedItems(ShardReads reads, Caller caller, ReadTerms terms, ItemsQuery query, ItemsReader reader) {
        super(reads, caller, terms, reader);
        this.query = query;
        this.reader = reader;
    }

    @Override
    byte[] homeKey() {
        return query.key();
    }

    @Override
    void begin(Reading reading) {
        new ItemsRead(reading, query, reader).begin();
    }

    @Override
    int firstBytes() {
        return ItemsRead.PAGE_BYTES;
    }

    @Override
    boolean ask(BodyWriter out) {
        caller.current().require(Permission.READ, query.key());
        out.u8(ReadCodec.ITEMS).longBytes(query.key()).longBytes(query.position());
        ReadCodec.flag(ReadCodec.flag(out.i64(query.limit()), query.descending()), query.groups());
        return true;
    }

    @Override
    void span() {
        throw new ServiceException(ServiceException.Kind.TOO_LARGE, "the key or the position is too long");
    }

    static RoutedItems received(SentRead.Call call, Caller caller, ReadTerms terms, BodyReader in) {
        ItemsQuery query =
                new ItemsQuery(in.longBytes(), in.longBytes(), in.i64(), ReadCodec.flag(in), ReadCodec.flag(in));
        return new RoutedItems(call.reads(), caller, terms, query, new Answer(call));
    }

    private static final class Answer extends SentRead implements ItemsReader {

        Answer(Call call) {
            super(call);
        }

        @Override
        public void items(Page page, long revision, long lag) {
            long bytes = page.items().stream()
                    .flatMap(List::stream)
                    .mapToLong(string -> 2L * Integer.BYTES + string.length)
                    .sum();
            answer(bytes, out -> {
                ReadCodec.flag(out, true).u8(page.type().number()).i64(page.size());
                out.i64(page.keyRevision().incarnation()).i64(page.keyRevision().revision());
                out.i64(page.expiresInMillis());
                ReadCodec.list(out, page.items(), item -> ReadCodec.list(out, item, out::longBytes));
                ReadCodec.optional(out, page.next()).i64(revision).i64(lag);
            });
        }

        @Override
        public void absent() {
            answer(0, out -> ReadCodec.flag(out, false));
        }
    }

    @Override
    void answered(BodyReader in, int shard, String node) {
        if (!ReadCodec.flag(in)) {
            reader.absent();
            return;
        }
        ItemsReader.Page page = new ItemsReader.Page(
                query.key(),
                ReadCodec.type(in),
                in.i64(),
                new RevisionToken(in.i64(), in.i64()),
                in.i64(),
                ReadCodec.list(in, () -> ReadCodec.list(in, in::longBytes)),
                ReadCodec.optional(in));
        reader.items(page, in.i64(), in.i64());
    }
}
