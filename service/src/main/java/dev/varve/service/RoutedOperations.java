package dev.varve.service;

import dev.varve.commands.operations.EncodedOperation;
import dev.varve.commands.operations.Operation;
import dev.varve.commands.operations.Result;
import dev.varve.commands.shards.Descriptor;
import dev.varve.redis.ReadOperations;
import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.storage.format.ClusterLevel;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/** Takes an {@link OperationsRead} to a replica. If no one shard has its keys, it reads them across shards. */
final class RoutedOperations extends RoutedRead {

    /** Front ends reserve no memory for the replies of several commands up to about this size. */
    private static final int PIPELINE_BYTES = 128 << 10;

    /** What a result takes in an answer besides its value. */
    private static final int RESULT_BYTES = 16;

    private final ResultsReader reader;
    private List<Operation> operations;

    /** Whether the operations carry all that another node may lack, such as the texts of scripts. */
    private boolean areComplete;

    private boolean lackedMemory;

    RoutedOperations(
            ShardReads reads, Caller caller, ReadTerms terms, List<Operation> operations, ResultsReader reader) {
        super(reads, caller, terms, reader);
        this.operations = operations;
        this.reader = reader;
    }

    @Override
    byte[] homeKey() {
        for (int i = 0; i < operations.size(); i++) {
            List<byte[]> keys = operations.get(i).keys();
            if (!keys.isEmpty()) {
                return keys.getFirst();
            }
        }
        return new byte[0];
    }

    @Override
    boolean liesIn(Descriptor shard) {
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
    void begin(Reading reading) {
        new OperationsRead(reading, operations, reader).begin();
    }

    @Override
    void span() {
        new OperationsRead(new Reading(this, reads.served.replica()), operations, reader)
                .beginAcrossShards(false, null);
    }

    @Override
    int firstBytes() {
        try {
            return operations.size() > 1 && reader.memoryFor(PIPELINE_BYTES) == 0 ? PIPELINE_BYTES : FREE_BYTES;
        } catch (ServiceException tooLarge) {
            return FREE_BYTES;
        }
    }

    /** Asks for the exact size first. A large command may leave too little memory for a multiple of it. */
    @Override
    long nextBytes(long neededBytes) {
        boolean grows = lackedMemory;
        lackedMemory = true;
        return OperationsRead.bytesToTry(reader, neededBytes, grows);
    }

    /** Operations that name no key stay here. They may concern this node, as {@code SCRIPT LOAD} does. */
    @Override
    boolean ask(BodyWriter out) {
        if (OperationsRead.requireRights(caller, operations).isEmpty()) {
            return false;
        }
        out.u8(ReadCodec.OPERATIONS).i32(operations.size());
        for (Operation operation : operations) {
            byte[] encoded = isKnownToAll(operation) ? ReadOperations.encode(operation) : null;
            if (encoded == null) {
                return false;
            }
            out.longBytes(encoded);
        }
        return true;
    }

    /** Every node with shards knows the commands of version 0.4. This node runs a later one on the keys of others. */
    private boolean isKnownToAll(Operation operation) {
        int level = operation.level();
        return level <= ClusterLevel.MORE_REDIS
                || level <= reads.served.replica().level();
    }

    static RoutedOperations received(
            SentRead.Call call, Caller caller, ReadTerms terms, BodyReader in, EncodedOperation.Decoder decoder) {
        List<Operation> operations = ReadCodec.list(in, () -> ReadOperations.decode(in.longBytes(), decoder));
        return new RoutedOperations(call.reads(), caller, terms, operations, new Answer(call));
    }

    private static final class Answer extends SentRead implements ResultsReader {
        private int hits;
        private int misses;

        Answer(Call call) {
            super(call);
        }

        @Override
        public void lookedUp(int found, int missed) {
            hits = found;
            misses = missed;
        }

        @Override
        public void results(List<Result> results) {
            long bytes = 0;
            for (Result result : results) {
                bytes += RESULT_BYTES + (result.value() == null ? 0 : result.value().length);
            }
            answer(
                    bytes,
                    out -> ReadCodec.list(out.i32(hits).i32(misses), results, result -> {
                        out.u8(result.failure() == null ? 0 : result.failure().number());
                        ReadCodec.optional(out.i64(result.number()), result.value());
                        out.u8(result.type().number());
                    }));
        }
    }

    @Override
    void answered(BodyReader in, int shard, String node) {
        int hits = in.i32();
        int misses = in.i32();
        List<Result> results = ReadCodec.list(
                in, () -> new Result(Result.Failure.of(in.u8()), in.i64(), ReadCodec.optional(in), ReadCodec.type(in)));
        if (results.stream().noneMatch(result -> result.failure() == Result.Failure.SEND_AGAIN)) {
            reader.lookedUp(hits, misses);
            reader.results(results);
        } else if (areComplete) {
            span();
        } else {
            Set<String> carried = new HashSet<>();
            areComplete = true;
            operations = operations.stream()
                    .map(each -> each instanceof EncodedOperation encoded ? encoded.complete(carried) : each)
                    .toList();
            start();
        }
    }
}
