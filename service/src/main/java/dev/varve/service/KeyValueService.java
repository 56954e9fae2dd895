package dev.varve.service;

import dev.varve.commands.Command;
import dev.varve.commands.CommandCallback;
import dev.varve.commands.CommandRights;
import dev.varve.commands.Condition;
import dev.varve.commands.RequestId;
import dev.varve.commands.operations.Operation;
import dev.varve.commands.operations.Result;
import dev.varve.commands.operations.Transaction;
import dev.varve.commands.users.Right;
import dev.varve.commands.users.User;
import dev.varve.replication.node.ServedStore;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/** Reads and writes keys for clients, whatever the protocol. Thread-safe. */
public final class KeyValueService {

    private final ServedStore served;
    private final ReadPool pool;
    private final SizeLimits limits;

    /**
     * A service on a store.
     *
     * @param pool runs the reads that may wait for the disk
     */
    public KeyValueService(ServedStore served, ReadPool pool) {
        this.served = served;
        this.pool = pool;
        this.limits = SizeLimits.of(served.store().options());
    }

    /** The incarnation of the store, the first part of its {@linkplain RevisionToken revisions}. */
    public long incarnation() {
        return served.store().incarnation();
    }

    /** The revision that a token stands for; 0, which no key has, if another incarnation of the store counted it. */
    public long revisionOf(RevisionToken token) {
        return token.incarnation() == incarnation() ? token.revision() : 0;
    }

    /** The durability that a write gets if it asks for this one: never less. */
    public Durability durability(Durability asked) {
        return Durability.of(served.durability(asked.below()));
    }

    // ---- Writes ----

    /**
     * Makes changes, on whatever node leads. Writes of one thread with a common key take effect in the order of the
     * calls, as long as the leader stays. The caller needs the rights of {@link CommandRights}.
     */
    public void write(Caller caller, Write write, WriteTerms terms, WriteOutcome outcome) {
        Command command;
        try {
            Caller now = caller.current();
            command = write.command(now.sender());
            StoreException refusal = CommandRights.refusal(now.user(), command);
            if (refusal != null) {
                outcome.failed(caller.refusal(ServiceException.ofWrite(refusal)));
                return;
            }
            limits.check(command);
        } catch (ServiceException e) { // Such as a secret that has just expired.
            outcome.failed(e);
            return;
        }
        byte[] name = terms.idempotencyKey();
        Durability durability = terms.durability();
        served.submit(
                name == null ? command : command.named(RequestId.ofClient(name, command)),
                durability == null ? dev.varve.storage.Durability.MAJORITY : durability.below(),
                terms.deadlineNanos(),
                new Submitted(caller, outcome));
    }

    private record Submitted(Caller caller, WriteOutcome outcome) implements CommandCallback {

        @Override
        public void committed(long revision, long[] counters) {
            outcome.committed(revision, counters);
        }

        @Override
        public void conditionFailed(int condition, long currentRevision) {
            outcome.conditionFailed(condition, currentRevision);
        }

        @Override
        public void failed(StoreException failure) {
            outcome.failed(caller.refusal(ServiceException.ofWrite(failure)));
        }
    }

    /**
     * Carries out operations as one write, on whatever node leads. The caller needs the right to write each key that
     * can change, and to read all others.
     *
     * @param watched revisions that the keys must still have; 0 for a key that must not exist
     */
    public void transact(
            Caller caller,
            Transaction transaction,
            Map<byte[], Long> watched,
            WriteTerms terms,
            TransactionOutcome outcome) {
        Command command;
        try {
            Caller now = caller.current();
            command = Command.transact(conditions(watched), transaction).by(now.sender());
            StoreException refusal = CommandRights.refusal(now.user(), command);
            if (refusal != null) {
                outcome.failed(caller.refusal(ServiceException.ofWrite(refusal)));
                return;
            }
            limits.check(command);
        } catch (ServiceException e) { // Such as a secret that has just expired.
            outcome.failed(e);
            return;
        }
        served.submit(
                command,
                dev.varve.storage.Durability.MAJORITY,
                terms.deadlineNanos(),
                new Transacted(caller, transaction, outcome));
    }

    private static List<Condition> conditions(Map<byte[], Long> watched) {
        List<Condition> conditions = new ArrayList<>();
        watched.forEach((key, revision) ->
                conditions.add(revision == 0 ? new Condition.Absent(key) : new Condition.RevisionIs(key, revision)));
        return conditions;
    }

    private record Transacted(Caller caller, Transaction transaction, TransactionOutcome outcome)
            implements CommandCallback {

        @Override
        public void committed(long revision, long[] counters) {
            List<Result> results = transaction.results();
            if (results == null) {
                failed(Transaction.notRemembered());
            } else {
                outcome.done(results);
            }
        }

        @Override
        public void conditionFailed(int condition, long currentRevision) {
            outcome.conditionFailed();
        }

        @Override
        public void failed(StoreException failure) {
            outcome.failed(caller.refusal(ServiceException.ofWrite(failure)));
        }
    }

    // ---- Reads ----

    /** Reads several keys at one moment. The caller needs the right to read each of them. */
    public void states(Caller caller, List<Operation.Get> reads, ReadTerms terms, StatesReader reader) {
        try {
            Store store = served.store();
            whenCurrent(
                    store,
                    terms,
                    reader,
                    lag -> new StatesRead(caller, served, store, pool, reads, terms, reader).begin());
        } catch (StoreException e) { // Such as a store that another one replaces.
            reader.failed(ServiceException.of(e));
        } catch (ServiceException e) {
            reader.failed(e);
        }
    }

    /** Reads the value of a key. The caller needs the right to read it. */
    public void get(Caller caller, byte[] key, ReadTerms terms, ValueReader reader) {
        read(caller, key, terms, reader, false);
    }

    /**
     * Reads the length of a value, and the value only if that takes no longer. The reader receives one of them.
     */
    public void length(Caller caller, byte[] key, ReadTerms terms, ValueReader reader) {
        read(caller, key, terms, reader, true);
    }

    /** Reads a range. The caller needs the right to read every key that can be in it. */
    public void range(Caller caller, RangeQuery query, ReadTerms terms, RangeReader reader) {
        try {
            Store store = served.store();
            whenCurrent(store, terms, reader, lag -> {
                caller.current()
                        .require(
                                Permission.READ, query); // Rights that were revoked before the read began are gone now.
                reader.range(new RangeEntries(served, store, query), store.revision(), lag);
            });
        } catch (StoreException e) { // Such as a store that another one replaces.
            reader.failed(ServiceException.of(e));
        } catch (ServiceException e) {
            reader.failed(e);
        }
    }

    /**
     * Reads the keys that begin with a prefix and that the caller may read. Others are left out.
     *
     * @param cursor 0 for all keys, or a {@linkplain #cursor cursor} of any node for those that follow its key
     */
    public void keys(Caller caller, byte[] prefix, long cursor, ReadTerms terms, KeysReader reader) {
        if (cursor == 0) {
            keys(caller, prefix, null, terms, reader);
            return;
        }
        Executor suspended = reader.suspend();
        served.cursors()
                .find(
                        caller.name(),
                        cursor,
                        terms.deadlineNanos(),
                        key -> suspended.execute(() -> {
                            if (key == null) {
                                reader.failed(
                                        new ServiceException(ServiceException.Kind.INVALID_ARGUMENT, "invalid cursor"));
                            } else {
                                keys(caller, prefix, key, terms, reader);
                            }
                        }));
    }

    /**
     * Returns a cursor for the keys that follow this one. All nodes know it for some minutes, while this one runs.
     *
     * @param former the cursor with which the scan has come so far, or 0
     * @param key null if the scan is complete; the cursor is 0 then
     */
    public long cursor(Caller caller, long former, byte @Nullable [] key) {
        return served.cursors().advance(caller.name(), former, key);
    }

    private void keys(Caller caller, byte[] prefix, byte @Nullable [] after, ReadTerms terms, KeysReader reader) {
        try {
            Store store = served.store();
            whenCurrent(store, terms, reader, lag -> {
                User user = caller.current().user();
                ReadableKeys keys = new ReadableKeys(served, store, user, prefix, after);
                pool.run(reader, new KeysRead(keys, terms, reader, served::nanos));
            });
        } catch (StoreException e) { // Such as a store that another one replaces.
            reader.failed(ServiceException.of(e));
        } catch (ServiceException e) {
            reader.failed(e);
        }
    }

    /**
     * Counts the other nodes that have every write that was answered before this call.
     *
     * @param wanted the count is reported as soon as it reaches this number, else when the wait is over
     * @param counted receives the count, on the thread of the request
     */
    public void replicas(int wanted, long waitUntilNanos, ReadTerms terms, ReadRequest request, IntConsumer counted) {
        try {
            Store store = served.store();
            whenCurrent(store, terms, request, lag -> {
                Executor suspended = request.suspend();
                served.countApplied(
                        store.revision(),
                        wanted,
                        waitUntilNanos,
                        count -> suspended.execute(() -> counted.accept(count)));
            });
        } catch (StoreException e) { // Such as a store that another one replaces.
            request.failed(ServiceException.of(e));
        }
    }

    /** Returns the cluster time as this node knows it, in microseconds since 1970. */
    public long clusterMicros() {
        return served.users().known().nowMicros();
    }

    /** Returns an upper limit of the number of keys; 0 if the caller may not read all of them. */
    public long keysAtMost(Caller caller) {
        try {
            return caller.user().may(Right.Kind.READ, KeyRange.all())
                    ? served.store().stats().entries()
                    : 0;
        } catch (StoreException e) { // Such as a store that another one replaces.
            throw ServiceException.of(e);
        }
    }

    private void read(Caller caller, byte[] key, ReadTerms terms, ValueReader reader, boolean lengthOnly) {
        try {
            Store store = served.store();
            if (terms.least() != null || !isCurrent(terms)) {
                whenCurrent(store, terms, reader, lag -> read(caller, store, key, terms, reader, lengthOnly, lag));
            } else { // The usual case does without a closure.
                read(caller, store, key, terms, reader, lengthOnly, served.lag());
            }
        } catch (StoreException e) { // Such as a store that another one replaces.
            reader.failed(ServiceException.of(e));
        } catch (ServiceException e) {
            reader.failed(e);
        }
    }

    private void read(
            Caller caller, Store store, byte[] key, ReadTerms terms, ValueReader reader, boolean lengthOnly, long lag) {
        caller.current().require(Permission.READ, key); // As in a range.
        RevisionToken token = terms.known();
        long known = token == null || token.incarnation() != store.incarnation() ? 0 : token.revision();
        long missing = ValueRead.fromMemory(served, store, key, known, reader, lengthOnly, lag, 0);
        if (missing != ValueRead.DONE) {
            new ValueRead(caller, served, pool, store, key, known, reader, lengthOnly, lag).goOn(missing);
        }
    }

    private boolean isCurrent(ReadTerms terms) {
        return served.isCurrent(terms.consistency().below());
    }

    /**
     * Reads once the state of the store is as new as the terms demand. If another store replaces this one meanwhile,
     * the read fails, since this one is closed then.
     *
     * @param read is given the lag
     */
    private void whenCurrent(Store store, ReadTerms terms, ReadRequest request, LongConsumer read) {
        RevisionToken least = terms.least();
        if (least != null && least.incarnation() != store.incarnation()) {
            request.failed(new ServiceException(
                    ServiceException.Kind.OTHER_INCARNATION,
                    "the least revision was counted by another incarnation of the store"));
        } else if (least != null && least.revision() > store.revision()) {
            await(
                    request,
                    callback -> served.awaitRevision(least.revision(), terms.deadlineNanos(), callback),
                    () -> whenConsistent(terms, request, read));
        } else {
            whenConsistent(terms, request, read);
        }
    }

    private void whenConsistent(ReadTerms terms, ReadRequest request, LongConsumer read) {
        if (isCurrent(terms)) {
            read.accept(served.lag());
        } else {
            await(
                    request,
                    callback -> served.awaitCurrent(terms.consistency().below(), terms.deadlineNanos(), callback),
                    () -> read.accept(-1));
        }
    }

    private static void await(ReadRequest request, Consumer<Consumer<@Nullable StoreException>> begin, Runnable then) {
        Executor suspended = request.suspend();
        begin.accept(failure -> suspended.execute(() -> {
            try {
                if (failure != null) {
                    throw failure;
                }
                then.run();
            } catch (StoreException e) {
                request.failed(ServiceException.of(e));
            } catch (ServiceException e) {
                request.failed(e);
            }
        }));
    }
}
