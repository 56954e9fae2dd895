package dev.varve.shardserver.reads;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.sequencer.operations.CollectionTypes;
import dev.varve.sequencer.operations.EncodedOperation;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.service.Caller;
import dev.varve.service.ItemsQuery;
import dev.varve.service.ItemsRead;
import dev.varve.service.ItemsReader;
import dev.varve.service.OperationsRead;
import dev.varve.service.Permission;
import dev.varve.service.ReadRequest;
import dev.varve.service.ReadTerms;
import dev.varve.service.Reading;
import dev.varve.service.ResultsReader;
import dev.varve.service.RevisionToken;
import dev.varve.service.ServiceException;
import dev.varve.service.ValueRead;
import dev.varve.service.ValueReader;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** A question about named keys, with the reader of its answer. {@link ReplicaRequest} writes the answers. */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
sealed interface KeyQuestion extends Question {

    ReadRequest reader();

    /** Reads a replica of this node, which is current. */
    void begin(Reading reading);

    /** Goes on without one replica that could answer. {@code root} is a read of the root. */
    void span(Reading root);

    /** Checks the rights, and returns whether another node can answer. */
    default boolean maySend(Caller caller) {
        caller.current().require(Permission.READ, homeKey());
        return homeKey().length <= ReadCodec.QUESTION_BYTES_MAX;
    }

    /** Returns the size of the values that the first answer of another node may have. */
    default int firstBytes() {
        return ReadCodec.FREE_BYTES;
    }

    /** Passes the answer of another node to the reader. Returns false if that node lacks the text of a script. */
    boolean tell(BodyReader in);

    /** See {@link ValueRead}, and {@link ReadTerms#known}. */
    record Value(
            byte[] homeKey, boolean lengthOnly, @Nullable RevisionToken known, ValueReader reader)
            implements KeyQuestion {

        static final int ABSENT = 0;
        static final int VALUE = 1;
        static final int LENGTH = 2;
        static final int UNCHANGED = 3;

        static Value read(BodyReader in, ValueReader reader) {
            return new Value(
                    in.longBytes(), in.flag(), in.flag() ? new RevisionToken(in.i64(), in.i64()) : null, reader);
        }

        @Override
        public boolean write(BodyWriter out) {
            out.u8(ReadCodec.VALUE).longBytes(homeKey).flag(lengthOnly).flag(known != null);
            if (known != null) {
                out.i64(known.incarnation()).i64(known.revision());
            }
            return true;
        }

        @Override
        public void begin(Reading reading) {
            new ValueRead(reading, homeKey, reader, lengthOnly).cacheStage();
        }

        /** No stored key is as long as a question that cannot be sent. */
        @Override
        public void span(Reading root) {
            reader.absent();
        }

        @Override
        public boolean tell(BodyReader in) {
            switch (in.u8()) {
                case VALUE -> reader.value(in.longBytes(), in.i64(), in.i64(), in.i64(), in.i64());
                case LENGTH -> reader.length(in.i32(), in.i64(), in.i64(), in.i64(), in.i64());
                case UNCHANGED -> reader.unchanged(in.i64(), in.i64());
                case ABSENT -> reader.absent();
                default -> throw new IllegalArgumentException("unknown answer to the read of a value");
            }
            return true;
        }
    }

    /**
     * See {@link OperationsRead}.
     *
     * @param areComplete whether the operations carry all that another node may lack, such as the texts of scripts
     */
    record Operations(List<Operation> operations, boolean areComplete, ResultsReader reader) implements KeyQuestion {

        /** Front ends reserve no memory for the replies of several commands up to about this size. */
        private static final int PIPELINE_BYTES = 128 << 10;

        static Operations read(BodyReader in, EncodedOperation.Decoder decoder, ResultsReader reader) {
            return new Operations(in.list(() -> ReadOperations.decode(in.longSlice(), decoder)), false, reader);
        }

        @Override
        public boolean write(BodyWriter out) {
            out.u8(ReadCodec.OPERATIONS).i32(operations.size());
            for (Operation operation : operations) {
                byte[] encoded = ReadOperations.encode(operation);
                if (encoded == null) {
                    return false;
                }
                out.longBytes(encoded);
            }
            if (reader.downloads()) {
                out.flag(true);
            }
            return true;
        }

        @Override
        public byte[] homeKey() {
            for (int i = 0; i < operations.size(); i++) {
                List<byte[]> keys = operations.get(i).keys();
                if (!keys.isEmpty()) {
                    return keys.getFirst();
                }
            }
            return new byte[0];
        }

        @Override
        public boolean liesIn(Descriptor shard) {
            for (int i = 0; i < operations.size(); i++) {
                List<byte[]> keys = operations.get(i).keys();
                for (int j = 0; j < keys.size(); j++) {
                    if (!shard.has(keys.get(j))) {
                        return false;
                    }
                }
            }
            return true;
        }

        @Override
        public void begin(Reading reading) {
            new OperationsRead(reading, operations, reader).cacheStage();
        }

        @Override
        public void span(Reading root) {
            new OperationsRead(root, operations, reader).beginAcrossShards(false, null);
        }

        /**
         * Operations that name no key stay here. They may concern this node, as {@code SCRIPT LOAD} does. This node
         * also runs operations that are too large for a message, which it must not copy to find that out.
         */
        @Override
        public boolean maySend(Caller caller) {
            return !OperationsRead.requireRights(caller, operations).isEmpty()
                    && operations.stream().mapToLong(Operations::leastBytes).sum() <= ReadCodec.QUESTION_BYTES_MAX;
        }

        /** Some operations count their keys in their size, and others do not. */
        private static long leastBytes(Operation operation) {
            return Math.max(
                    operation.sizeBytes(),
                    operation.keys().stream().mapToLong(key -> key.length).sum());
        }

        @Override
        public int firstBytes() {
            try {
                boolean isFree = operations.size() > 1 && reader.memoryFor(PIPELINE_BYTES) == 0;
                return isFree ? PIPELINE_BYTES : ReadCodec.FREE_BYTES;
            } catch (ServiceException tooLarge) {
                return ReadCodec.FREE_BYTES;
            }
        }

        @Override
        public boolean tell(BodyReader in) {
            int hits = in.i32();
            int misses = in.i32();
            List<Result> results = in.list(
                    () -> new Result(Result.Failure.of(in.u8()), in.i64(), in.optionalBytes(), ReadCodec.type(in)));
            if (results.stream().anyMatch(result -> result.failure() == Result.Failure.SEND_AGAIN)) {
                return false;
            }
            reader.lookedUp(hits, misses);
            reader.results(results);
            return true;
        }

        Operations completed() {
            Set<String> carried = new HashSet<>();
            List<Operation> complete = operations.stream()
                    .map(each -> each instanceof EncodedOperation encoded ? encoded.complete(carried) : each)
                    .toList();
            return new Operations(complete, true, reader);
        }
    }

    /** See {@link ItemsRead}. */
    record Items(CollectionTypes types, ItemsQuery query, ItemsReader reader) implements KeyQuestion {

        static Items read(BodyReader in, CollectionTypes types, ItemsReader reader) {
            return new Items(
                    types, new ItemsQuery(in.longBytes(), in.longBytes(), in.i64(), in.flag(), in.flag()), reader);
        }

        @Override
        public boolean write(BodyWriter out) {
            out.u8(ReadCodec.ITEMS).longBytes(query.key()).longBytes(query.position());
            out.i64(query.limit()).flag(query.descending()).flag(query.groups());
            return true;
        }

        @Override
        public byte[] homeKey() {
            return query.key();
        }

        @Override
        public void begin(Reading reading) {
            new ItemsRead(reading, types, query, reader).cacheStage();
        }

        @Override
        public void span(Reading root) {
            throw new ServiceException(ServiceException.Kind.TOO_LARGE, "the key or the position is too long");
        }

        @Override
        public int firstBytes() {
            return ItemsRead.PAGE_BYTES;
        }

        @Override
        public boolean tell(BodyReader in) {
            if (!in.flag()) {
                reader.absent();
                return true;
            }
            ItemsReader.Page page = new ItemsReader.Page(
                    query.key(),
                    ReadCodec.type(in),
                    in.i64(),
                    new RevisionToken(in.i64(), in.i64()),
                    in.i64(),
                    in.list(() -> in.list(in::longBytes)),
                    in.optionalBytes());
            reader.items(page, in.i64(), in.i64());
            return true;
        }
    }
}
