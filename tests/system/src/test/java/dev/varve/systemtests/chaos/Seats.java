package dev.varve.systemtests.chaos;

import static dev.varve.testkit.history.SetCommand.UNSEEN;

import dev.varve.systemtests.chaos.Session.Reply;
import dev.varve.testkit.history.ScanChecker;
import dev.varve.testkit.history.SetCommand;
import dev.varve.testkit.history.SetCommand.Change;
import dev.varve.testkit.history.SetCommand.Found;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.random.RandomGenerator;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Scans and counts, for the {@link ScanChecker}. Scripts and transactions scan the seats, and create and delete some.
 * Batches change them without a scan, and readers list and count them by both protocols. The seats have a database of
 * their own, since {@code DBSIZE} counts all its keys. The clients of a round start together, so that they overlap.
 */
final class Seats implements Workload {

    private static final int DATABASE = 1;
    private static final String PREFIX = "@redis-db/" + DATABASE + "/";

    /** Half of the seats lie on each side. */
    static final String BOUNDARY = PREFIX + "m";

    private static final int CLIENTS = 5;
    private static final int WRITERS_MAX = 3;
    private static final int COMMANDS = 3;
    private static final int SEATS_MAX = 12;
    private static final int ROUNDS_MIN = 3;
    private static final Duration PAUSE = Duration.ofSeconds(1);

    /** A seat's key is its name and this suffix. So each seat is also a folder. */
    private static final String SUFFIX = ":seat";

    private static final Pattern NAME = Pattern.compile("[az]-w\\d+\\.\\d+");
    private static final Pattern COUNT = Pattern.compile("(?:^:|\"count\":)(\\d+)");

    private static final List<List<String>> SCANS =
            List.of(List.of("KEYS", "*"), List.of("DBSIZE"), List.of("SCAN", "0", "COUNT", "1000"));
    private static final List<String> LISTINGS = List.of("keys_only=true", "count_only=true", "delimiter=:");

    /**
     * Its arguments are its steps: a scan, or a key behind {@code +} to create it, or behind {@code -} to delete it.
     */
    private static final String SCRIPT = """
            local found
            for _, step in ipairs(ARGV) do
                if step == 'KEYS' then
                    found = redis.call('keys', '*')
                elseif step == 'DBSIZE' then
                    found = redis.call('dbsize')
                elseif step == 'SCAN' then
                    found = {'0', {}}
                    repeat
                        local page = redis.call('scan', found[1], 'count', 5)
                        found[1] = page[1]
                        for _, key in ipairs(page[2]) do table.insert(found[2], key) end
                    until found[1] == '0'
                elseif step:sub(1, 1) == '+' then
                    redis.call('set', step:sub(2), 1)
                else
                    redis.call('del', step:sub(2))
                end
            end
            return found
            """;

    private final Chaos chaos;
    private final Clients clients;
    private final List<Session> sessions;
    private final ScanChecker checker = new ScanChecker();

    /** The commands of the round that is not checked yet. */
    private final Queue<SetCommand> round = new ConcurrentLinkedQueue<>();

    private final AtomicLong rounds = new AtomicLong();
    private final AtomicLong scansInWrites = new AtomicLong();
    private final AtomicLong reads = new AtomicLong();

    Seats(Chaos chaos, Clients clients) {
        this.chaos = chaos;
        this.clients = clients;
        this.sessions = Stream.generate(clients::newSession).limit(CLIENTS).toList();
        sessions.forEach(session -> session.select(DATABASE));
    }

    @Override
    public void step(Session session) throws InterruptedException {
        if (round.isEmpty()) {
            int writers = 1 + session.random().nextInt(WRITERS_MAX);
            List<String> present = checker.present().stream().sorted().toList();
            List<Thread> threads = IntStream.range(0, CLIENTS)
                    .mapToObj(i -> clients.start(sessions.get(i), each -> play(each, i < writers, present)))
                    .toList();
            for (Thread thread : threads) {
                thread.join();
            }
        }
        if (endRound(session)) {
            Thread.sleep(PAUSE);
        }
    }

    /** Lists the seats and checks the round. Returns false if the listing fails. */
    private boolean endRound(Session session) throws InterruptedException {
        Reply reply = session.get("/v1/keys?prefix=" + PREFIX);
        if (reply.isDone()) {
            checker.check(List.copyOf(round), names(reply.text()))
                    .forEach(violation -> chaos.violation(Check.SCANS, violation));
            round.clear();
            rounds.incrementAndGet();
        }
        return reply.isDone();
    }

    private void play(Session session, boolean writes, List<String> present) throws InterruptedException {
        RandomGenerator random = session.random();
        session.wander();
        for (int i = 0; i < COMMANDS; i++) {
            Change change = writes ? drawChange(session, present) : Change.NONE;
            List<String> scan = SCANS.get(random.nextInt(SCANS.size()));
            switch (random.nextInt(writes ? 5 : 8)) {
                case 0, 1 -> script(session, scan.getFirst(), change, random.nextInt(4) > 0);
                case 2, 3 -> transaction(session, scan, change, random.nextInt(4) > 0);
                default -> {
                    if (writes) {
                        batch(session, change);
                    } else if (random.nextBoolean()) {
                        read(session, scan);
                    } else {
                        list(session, LISTINGS.get(random.nextInt(LISTINGS.size())));
                    }
                }
            }
        }
    }

    /** Creates a seat on one side or on both, deletes some, or does both. */
    private static Change drawChange(Session session, List<String> present) {
        RandomGenerator random = session.random();
        int creations = present.size() >= SEATS_MAX ? 0 : random.nextInt(present.isEmpty() ? 1 : 0, 3);
        List<String> sides = random.nextBoolean() ? List.of("a-", "z-") : List.of("z-", "a-");
        Set<String> creates = sides.stream()
                .limit(creations)
                .map(side -> side + session.newName())
                .collect(Collectors.toSet());
        Set<String> deletes = present.isEmpty()
                ? Set.of()
                : random.ints(random.nextInt(creations == 0 ? 1 : 0, 3), 0, present.size())
                        .mapToObj(present::get)
                        .collect(Collectors.toSet());
        return new Change(creates, deletes);
    }

    /** The script declares all the keys that it changes, or none. */
    private void script(Session session, String scan, Change change, boolean scansFirst) {
        List<String> steps = new ArrayList<>();
        change.creates().forEach(name -> steps.add("+" + name + SUFFIX));
        change.deletes().forEach(name -> steps.add("-" + name + SUFFIX));
        List<String> declared = session.random().nextBoolean()
                ? steps.stream().map(step -> step.substring(1)).toList()
                : List.of();
        steps.add(scansFirst ? 0 : steps.size(), scan);
        List<String> words = new ArrayList<>(List.of("EVAL", SCRIPT, Integer.toString(declared.size())));
        words.addAll(declared);
        words.addAll(steps);
        long begin = chaos.recorder().nanos();
        Reply reply = session.redis(List.of(words));
        record(scan + " in a script", begin, reply, change, reply.text(), scansFirst);
    }

    private void transaction(Session session, List<String> scan, Change change, boolean scansFirst) {
        List<List<String>> commands = new ArrayList<>();
        change.creates().forEach(name -> commands.add(List.of("SET", name + SUFFIX, "1")));
        change.deletes().forEach(name -> commands.add(List.of("DEL", name + SUFFIX)));
        int place = scansFirst ? 0 : commands.size();
        commands.add(place, scan);
        long begin = chaos.recorder().nanos();
        Reply reply = session.transaction(commands);
        String result = reply.isDone() ? reply.elements().get(place) : "";
        record(scan.getFirst() + " in a transaction", begin, reply, change, result, scansFirst);
    }

    private void read(Session session, List<String> scan) {
        long begin = chaos.recorder().nanos();
        Reply reply = session.redis(List.of(scan));
        record(scan.getFirst(), begin, reply, Change.NONE, reply.text(), true);
    }

    private void list(Session session, String form) throws InterruptedException {
        long begin = chaos.recorder().nanos();
        Reply reply = session.get("/v1/keys?prefix=" + PREFIX + "&" + form);
        record("a listing with " + form, begin, reply, Change.NONE, reply.text(), true);
    }

    private void batch(Session session, Change change) throws InterruptedException {
        List<String> changes = new ArrayList<>();
        change.creates()
                .forEach(name -> changes.add("{\"put\":{\"key\":\"" + PREFIX + name + SUFFIX + "\",\"value\":\"1\"}}"));
        change.deletes().forEach(name -> changes.add("{\"delete\":{\"key\":\"" + PREFIX + name + SUFFIX + "\"}}"));
        long begin = chaos.recorder().nanos();
        Reply reply = session.batch(List.of(), changes);
        round.add(new SetCommand("a batch", begin, chaos.recorder().nanos(), reply.kind(), UNSEEN, change, UNSEEN));
    }

    /** @param result the part of the reply that the scan has returned */
    private void record(String name, long begin, Reply reply, Change change, String result, boolean scansFirst) {
        boolean isFirstPage = name.startsWith("SCAN") && !result.startsWith("[\"0\",");
        Found found = reply.isDone() && !isFirstPage ? found(result) : UNSEEN;
        round.add(new SetCommand(
                name,
                begin,
                chaos.recorder().nanos(),
                reply.kind(),
                scansFirst ? found : UNSEEN,
                change,
                scansFirst ? UNSEEN : found));
        if (!found.equals(UNSEEN)) {
            (change.equals(Change.NONE) ? reads : scansInWrites).incrementAndGet();
        }
    }

    private static Found found(String result) {
        return COUNT.matcher(result)
                .results()
                .<Found>map(count -> new Found.Count(Integer.parseInt(count.group(1))))
                .findFirst()
                .orElseGet(() -> new Found.Keys(names(result)));
    }

    private static Set<String> names(String text) {
        return NAME.matcher(text).results().map(MatchResult::group).collect(Collectors.toSet());
    }

    @Override
    public void finish(Session session) throws IOException, InterruptedException {
        chaos.require("nobody can list the seats in the end", () -> endRound(session));
    }

    @Override
    public boolean hasWorked() {
        return rounds.get() >= ROUNDS_MIN && scansInWrites.get() > 0 && reads.get() > 0;
    }

    @Override
    public String summary() {
        return "%,d scans within writes and %,d other scans, in %,d rounds"
                .formatted(scansInWrites.get(), reads.get(), rounds.get());
    }
}
