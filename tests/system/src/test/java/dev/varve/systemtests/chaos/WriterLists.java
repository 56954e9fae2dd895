package dev.varve.systemtests.chaos;

import dev.varve.systemtests.chaos.Session.Reply;
import dev.varve.testkit.history.Outcome.Kind;
import dev.varve.testkit.history.SerializabilityChecker;
import dev.varve.testkit.history.Transaction;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.random.RandomGenerator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Batches, transactions, scripts and reads on keys in several shards, for the {@link SerializabilityChecker}. Each
 * write appends its name to its keys, which are strings and lists of Redis. A set of keys is replaced after some
 * commands, so values stay short. Thread-safe.
 */
final class WriterLists {

    private static final int COMMANDS_MAX = 150;

    /** So many sets of keys are read at once in the end. */
    private static final int SETS_OF_A_READ = 20;

    private static final String LIST = "list";
    private static final Pattern WRITER = Pattern.compile("(w\\d+\\.\\d+);");
    private static final Pattern NEXT = Pattern.compile("\"next\":\"([^\"]*)\"");

    /** Its arguments are its name, and keys behind {@code +} to append to them, or behind {@code =} to read them. */
    private static final String SCRIPT = """
            local seen = {}
            for i = 2, #ARGV do
                local key = ARGV[i]:sub(2)
                local list = key:sub(-4) == 'list'
                seen[i - 1] = list and redis.call('lrange', key, 0, -1) or redis.call('get', key)
                if ARGV[i]:sub(1, 1) == '+' then redis.call(list and 'rpush' or 'append', key, ARGV[1]) end
            end
            return seen
            """;

    private final Chaos chaos;
    private final ShardOperator operator;
    private final List<Keys> all = new ArrayList<>();
    private final AtomicLong spanningWrites = new AtomicLong();
    private final AtomicLong spanningReads = new AtomicLong();
    private final AtomicLong recorded = new AtomicLong();

    /** Some keys, and all commands on them. */
    private static final class Keys {
        final List<String> names = new ArrayList<>();
        final List<Transaction> history = new ArrayList<>();
        int begun;
        int ended;

        /** The last values, once no write can follow. The history is then dropped. */
        @Nullable
        Map<String, List<String>> settled;

        Keys(int number) {
            for (int lane = 0; lane < Keyspace.LANES; lane++) {
                names.add(Keyspace.nested(lane, number, false, "first"));
                names.add(Keyspace.nested(lane, number, false, "second"));
                names.add(Keyspace.nested(lane, number, true, LIST));
                names.add(Keyspace.nested(lane, number, true, "third"));
            }
        }

        List<String> strings() {
            return names.stream().filter(key -> !key.endsWith(LIST)).toList();
        }
    }

    WriterLists(Chaos chaos, ShardOperator operator) {
        this.chaos = chaos;
        this.operator = operator;
    }

    /** Sends one command, or a read and a write that depends on it. */
    void call(Session session) throws InterruptedException {
        Keys keys = acquire();
        RandomGenerator random = session.random();
        List<String> any = some(keys.names, random);
        List<String> strings = some(keys.strings(), random);
        switch (random.nextInt(10)) {
            case 0, 1 -> transaction(session, keys, any, Set.copyOf(some(any, random)));
            case 2 -> transaction(session, keys, any, Set.of());
            case 3, 4 -> script(session, keys, any, random.nextInt(4) == 0 ? Set.of() : Set.copyOf(some(any, random)));
            case 5, 6 -> readAndWrite(session, keys, strings);
            case 7 -> transaction(session, keys, any.subList(0, 1), Set.of(any.getFirst()));
            case 8 -> get(session, keys, strings.getFirst());
            default -> range(session, keys);
        }
        if (release(keys)) {
            settle(session, keys);
        }
    }

    /** Reads all keys and checks their history. If that read shows each write that may be made, it alone is kept. */
    private void settle(Session session, Keys keys) {
        Map<String, List<String>> values = readAll(session, List.of(keys));
        check(Check.HISTORIES, keys);
        synchronized (keys) {
            if (!values.isEmpty()
                    && keys.history.stream()
                            .filter(each -> each.outcome() == Kind.UNKNOWN)
                            .allMatch(each -> each.appends().stream()
                                    .allMatch(key ->
                                            values.getOrDefault(key, List.of()).contains(each.id())))) {
                keys.settled = values;
                keys.history.clear();
            }
        }
    }

    /** Reads all keys of some sets in one transaction. Returns no values if it fails. */
    private Map<String, List<String>> readAll(Session session, List<Keys> sets) {
        List<Command> parts =
                sets.stream().map(keys -> new Command(session, keys, Set.of())).toList();
        List<String> names = sets.stream().flatMap(keys -> keys.names.stream()).toList();
        Reply reply =
                session.transaction(names.stream().map(WriterLists::reading).toList());
        Map<String, List<String>> values = values(names, reply);
        for (Command part : parts) {
            Map<String, List<String>> own = new HashMap<>(values);
            own.keySet().retainAll(part.keys.names);
            part.end(reply.kind(), own);
        }
        return values;
    }

    private static List<String> reading(String key) {
        return key.endsWith(LIST) ? List.of("LRANGE", key, "0", "-1") : List.of("GET", key);
    }

    private synchronized Keys acquire() {
        if (all.isEmpty() || all.getLast().begun == COMMANDS_MAX) {
            all.add(new Keys(chaos.keyspace().newNumber()));
        }
        all.getLast().begun++;
        return all.getLast();
    }

    /** Returns whether this was the last command on the keys. */
    private synchronized boolean release(Keys keys) {
        return ++keys.ended == COMMANDS_MAX;
    }

    /** Draws one to four keys, in any order. */
    private static List<String> some(List<String> keys, RandomGenerator random) {
        return random.ints(1 + random.nextInt(4), 0, keys.size())
                .distinct()
                .mapToObj(keys::get)
                .toList();
    }

    private void transaction(Session session, Keys keys, List<String> read, Set<String> appends) {
        Command command = new Command(session, keys, appends);
        List<List<String>> commands = new ArrayList<>();
        read.forEach(key -> commands.add(reading(key)));
        appends.forEach(key -> commands.add(List.of(key.endsWith(LIST) ? "RPUSH" : "APPEND", key, command.mark())));
        Reply reply = session.transaction(commands);
        command.end(reply.kind(), values(read, reply));
    }

    /** The script declares only some of its keys, or none. */
    private void script(Session session, Keys keys, List<String> read, Set<String> appends) {
        Command command = new Command(session, keys, appends);
        int declared = session.random().nextInt(read.size() + 1);
        List<String> words = new ArrayList<>(List.of("EVAL", SCRIPT, Integer.toString(declared)));
        words.addAll(read.subList(0, declared));
        words.add(command.mark());
        read.forEach(key -> words.add((appends.contains(key) ? "+" : "=") + key));
        Reply reply = session.redis(List.of(words));
        command.end(reply.kind(), values(read, reply));
    }

    /** Reads keys, and appends to some of them if none has changed: by {@code WATCH}, or by a batch with conditions. */
    private void readAndWrite(Session session, Keys keys, List<String> read) throws InterruptedException {
        boolean watches = session.random().nextBoolean();
        Command reading = new Command(session, keys, Set.of());
        Reply found = session.redis(
                watches ? List.of(words("WATCH", read), words("MGET", read)) : List.of(words("MGET", read)));
        Map<String, List<String>> before = values(read, found);
        reading.end(found.kind(), before);
        if (!found.isDone()) {
            return;
        }
        Command writing = new Command(session, keys, Set.copyOf(some(read, session.random())));
        Map<String, String> after = new LinkedHashMap<>();
        writing.appends.forEach(key -> after.put(key, text(Objects.requireNonNull(before.get(key))) + writing.mark()));
        Reply reply = watches ? setAll(session, after) : putAll(session, before, after);
        writing.end(reply.text().equals("nil") ? Kind.MISSED : reply.kind(), before);
    }

    private static Reply setAll(Session session, Map<String, String> values) {
        List<String> pairs = values.entrySet().stream()
                .flatMap(entry -> Stream.of(entry.getKey(), entry.getValue()))
                .toList();
        return session.transaction(List.of(words("MSET", pairs)));
    }

    private static Reply putAll(Session session, Map<String, List<String>> before, Map<String, String> after)
            throws InterruptedException {
        List<String> conditions = new ArrayList<>();
        before.forEach((key, writers) -> conditions.add("{\"key\":\"%s\",%s}"
                .formatted(key, writers.isEmpty() ? "\"exists\":false" : "\"value\":\"" + text(writers) + '"')));
        List<String> puts = new ArrayList<>();
        after.forEach((key, value) -> puts.add("{\"put\":{\"key\":\"%s\",\"value\":\"%s\"}}".formatted(key, value)));
        return session.batch(conditions, puts);
    }

    private void get(Session session, Keys keys, String key) {
        Command command = new Command(session, keys, Set.of());
        Reply reply = session.redis(List.of(List.of("GET", key)));
        command.end(reply.kind(), Map.of(key, writers(reply.text())));
    }

    /** Reads the strings of one lane, in either direction, and perhaps only a first page. */
    private void range(Session session, Keys keys) throws InterruptedException {
        RandomGenerator random = session.random();
        int size = keys.strings().size() / Keyspace.LANES;
        int first = size * random.nextInt(Keyspace.LANES);
        List<String> lane = keys.strings().subList(first, first + size);
        boolean reverse = random.nextBoolean();
        Command command = new Command(session, keys, Set.of());
        Reply reply = session.get("/v1/keys?start=%s&end=%s0&reverse=%b%s"
                .formatted(lane.getFirst(), lane.getLast(), reverse, random.nextBoolean() ? "&limit=3" : ""));
        Map<String, String> entries = StoreClient.entries(reply.text());
        Matcher next = NEXT.matcher(reply.text());
        String last = next.find() ? next.group(1) : null;
        Map<String, List<String>> reads = new HashMap<>();
        for (String key : lane) {
            if (last == null || (reverse ? key.compareTo(last) >= 0 : key.compareTo(last) <= 0)) {
                reads.put(key, writers(entries.getOrDefault(key, "")));
            }
        }
        command.end(reply.kind(), reads);
    }

    private static List<String> words(String command, List<String> arguments) {
        return Stream.concat(Stream.of(command), arguments.stream()).toList();
    }

    /** Returns the writers in the first elements of a reply, by their keys. */
    private static Map<String, List<String>> values(List<String> keys, Reply reply) {
        Map<String, List<String>> values = new LinkedHashMap<>();
        List<String> elements = reply.isDone() ? reply.elements() : List.of();
        for (int i = 0; reply.isDone() && i < keys.size(); i++) {
            values.put(keys.get(i), writers(elements.get(i)));
        }
        return values;
    }

    private static List<String> writers(String value) {
        return WRITER.matcher(value)
                .results()
                .map(writer -> writer.group(1).intern())
                .toList();
    }

    private static String text(List<String> writers) {
        return writers.isEmpty() ? "" : String.join(";", writers) + ";";
    }

    /** A command that is about to be sent. */
    private final class Command {

        final String id;
        final Keys keys;
        final Set<String> appends;
        final long begin = chaos.recorder().nanos();

        Command(Session session, Keys keys, Set<String> appends) {
            this.id = session.newName();
            this.keys = keys;
            this.appends = appends;
        }

        String mark() {
            return id + ";";
        }

        void end(Kind outcome, Map<String, List<String>> reads) {
            Transaction ended = new Transaction(id, begin, chaos.recorder().nanos(), outcome, reads, appends);
            synchronized (keys) {
                keys.history.add(ended);
            }
            recorded.incrementAndGet();
            if (outcome == Kind.DONE && operator.spans(appends.isEmpty() ? reads.keySet() : appends)) {
                (appends.isEmpty() ? spanningReads : spanningWrites).incrementAndGet();
            }
        }
    }

    private void check(Check check, Keys keys) {
        List<Transaction> history;
        synchronized (keys) {
            history = List.copyOf(keys.history);
        }
        for (String violation : SerializabilityChecker.check(history)) {
            Set<String> words = new HashSet<>(List.of(violation.split("[ ,]+", -1)));
            chaos.violation(
                    check,
                    violation + ": "
                            + history.stream()
                                    .filter(each -> words.contains(each.id()))
                                    .limit(6)
                                    .toList());
        }
    }

    /** Reads all keys once more, and checks again. So no write was lost since. No client may run any more. */
    synchronized void finish(Session session) throws IOException, InterruptedException {
        all.stream().filter(keys -> keys.ended < COMMANDS_MAX).forEach(keys -> check(Check.HISTORIES, keys));
        for (int first = 0; first < all.size(); first += SETS_OF_A_READ) {
            List<Keys> sets = all.subList(first, Math.min(all.size(), first + SETS_OF_A_READ));
            Map<String, List<String>> values = new HashMap<>();
            chaos.require("nobody can read the lists in the end", () -> {
                values.putAll(readAll(session, sets));
                return !values.isEmpty();
            });
            for (Keys keys : sets) {
                Map<String, List<String>> settled = keys.settled;
                if (settled == null) {
                    check(Check.LOST_WRITES, keys);
                } else if (!values.entrySet().containsAll(settled.entrySet())) {
                    chaos.violation(
                            Check.LOST_WRITES, "lists had settled at " + settled + ", but the end has " + keys.history);
                }
            }
        }
    }

    long spanningWrites() {
        return spanningWrites.get();
    }

    long spanningReads() {
        return spanningReads.get();
    }

    String summary() {
        return "%,d commands checked for serializability; %,d writes and %,d reads have spanned shards"
                .formatted(recorded.get(), spanningWrites(), spanningReads());
    }
}
