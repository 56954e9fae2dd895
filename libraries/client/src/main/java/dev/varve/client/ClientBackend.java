package dev.varve.client;

import dev.varve.database.Backend;
import dev.varve.database.DatabaseException;
import dev.varve.database.DatabaseException.Kind;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** A client as the backend of a database. Each call is one request, which the client repeats as usual. */
final class ClientBackend implements Backend {

    private final VarveClient client;

    ClientBackend(VarveClient client) {
        this.client = client;
    }

    @Override
    public Lookup get(List<byte[]> keys) {
        return call(() -> {
            ReadResult read = client.read(keys, List.of());
            List<@Nullable Item> items = new ArrayList<>();
            read.entries().forEach(entry -> items.add(entry == null ? null : item(entry)));
            return new Lookup(items, read.revision());
        });
    }

    @Override
    public Scan scan(byte[] start, byte[] end, boolean reverse, int limit) {
        ReadRequest request = new ReadRequest(List.of()).range(start, end, null, limit, reverse, false);
        return call(() -> {
            EntryPage page = client.read(request).ranges().getFirst();
            List<Item> items = page.entries().stream().map(ClientBackend::item).toList();
            return new Scan(items, page.next() != null, page.revision());
        });
    }

    private static Item item(Entry entry) {
        return new Item(entry.key(), entry.value(), entry.ttl());
    }

    @Override
    public Outcome commit(List<Condition> conditions, List<Mutation> mutations) {
        WriteBatch batch = new WriteBatch();
        conditions.forEach(condition -> add(batch, condition));
        mutations.forEach(mutation -> add(batch, mutation));
        return call(() -> {
            try {
                return new Outcome(-1, client.write(batch).revision());
            } catch (ConditionFailedException failed) {
                if (failed.condition() < 0) { // It must not pass for a commit.
                    throw failed;
                }
                return new Outcome(failed.condition(), "");
            }
        });
    }

    private static WriteBatch add(WriteBatch batch, Condition condition) {
        return switch (condition) {
            case Condition.Exists(byte[] key) -> batch.ifPresent(key);
            case Condition.Absent(byte[] key) -> batch.ifAbsent(key);
            case Condition.ValueIs(byte[] key, byte[] value) -> batch.ifValue(key, value);
            case Condition.KeyUnchanged(byte[] key, String since) -> batch.ifUnchanged(key, since);
            case Condition.RangeUnchanged(byte[] start, byte[] end, String since) ->
                batch.ifRangeUnchanged(start, end, since);
        };
    }

    private static WriteBatch add(WriteBatch batch, Mutation mutation) {
        return switch (mutation) {
            case Mutation.Put(byte[] key, byte[] value, Duration ttl) -> batch.put(key, value, ttl);
            case Mutation.PutKeepingTtl(byte[] key, byte[] value) -> batch.putKeepingTtl(key, value);
            case Mutation.Expire(byte[] key, Duration ttl) -> batch.expire(key, ttl);
            case Mutation.Delete(byte[] key) -> batch.delete(key);
        };
    }

    @Override
    public long increment(byte[] key, long by, @Nullable Duration ttl) {
        return call(() -> client.increment(key, by, ttl));
    }

    @Override
    public Feed watch(byte[] prefix, @Nullable String after) {
        return call(() -> new WatchFeed(new Watch(client.transport(), prefix, after).startSoon()));
    }

    @Override
    public long nanoTime() {
        return client.transport().nanoTime();
    }

    private static <T extends @Nullable Object> T call(Supplier<T> call) {
        try {
            return call.get();
        } catch (VarveException e) {
            throw new DatabaseException(kind(e), e.getMessage(), e);
        }
    }

    private static Kind kind(VarveException failure) {
        return switch (failure) {
            case OutcomeUnknownException unknown -> Kind.OUTCOME_UNKNOWN;
            case CallInterruptedException interrupted -> Kind.INTERRUPTED;
            case PositionLostException lost -> Kind.POSITION_LOST;
            case RefusedException refused -> Kind.REFUSED;
            case NotFoundException missing -> Kind.REFUSED;
            case UnreachableException unreachable -> Kind.UNAVAILABLE;
            case OverloadedException overloaded -> Kind.UNAVAILABLE;
            case InterruptedAnswerException broken -> Kind.UNAVAILABLE;
        };
    }

    private record WatchFeed(Watch watch) implements Feed {

        /** A collection has no value, so it counts as the deletion of a row. */
        @Override
        public @Nullable List<Event> next() {
            Changes write = ClientBackend.<@Nullable Changes>call(watch::next);
            if (write == null) {
                return null;
            }
            List<Event> events = new ArrayList<>();
            write.changes().forEach(change -> events.add(event(change)));
            write.collections().forEach(collection -> events.add(new Event.Delete(collection.key(), false)));
            return events;
        }

        private static Event event(Change change) {
            return switch (change) {
                case Change.Put put -> new Event.Put(put.key(), put.value());
                case Change.Delete delete -> new Event.Delete(delete.key(), delete.expired());
                case Change.DeleteRange range -> new Event.DeleteRange(range.start(), range.end());
            };
        }

        @Override
        public String revision() {
            return watch.revision();
        }

        @Override
        public void close() {
            watch.close();
        }
    }
}
