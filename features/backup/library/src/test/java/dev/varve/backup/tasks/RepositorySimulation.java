package dev.varve.backup.tasks;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.backup.encryption.EncryptionKey;
import dev.varve.backup.format.Marker;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.ObjectCipher;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.repository.Repository;
import dev.varve.backup.restore.Moment;
import dev.varve.backup.source.BackupSource;
import dev.varve.backup.source.BackupStatus;
import dev.varve.backup.source.Hold;
import dev.varve.backup.source.LogAnswer;
import dev.varve.sequencer.users.Secret;
import dev.varve.storage.io.Environment;
import dev.varve.testkit.Seeds;
import dev.varve.testkit.SimulatedClock;
import dev.varve.testkit.SimulatedFileSystem;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.Random;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * One seed of the model test. Several commands work on a bucket at once, one call at a time. Between their calls, the
 * seed writes, lets time pass, kills commands, sets clocks wrong, replaces the store, and makes the bucket misbehave.
 * Two rules hold after every step:
 *
 * <ol>
 *   <li>Every moment that a command has reported as safe restores exactly, unless the time to keep it has passed, or
 *       the bucket was emptied.
 *   <li>After one undisturbed round of a run, its status claims no more than can be restored.
 * </ol>
 *
 * <p>At the end all faults cease, and a new run must back up every write.
 */
final class RepositorySimulation implements AutoCloseable {

    private static final int STEPS = 2_000;
    private static final int COMMANDS_MAX = 4;
    private static final Duration KEEP = Duration.ofMinutes(20);
    private static final Duration CLOCK_ERROR = Duration.ofDays(400);

    /** A round that begins so long after a change must know of it. */
    private static final Duration NOTICE = Duration.ofSeconds(31);

    private enum Kind {
        CREATE,
        RUN,
        PRUNE,
        VERIFY
    }

    private final RandomGenerator random;
    private final SimulatedClock clock = new SimulatedClock(Instant.parse("2026-01-01T00:00:00Z"));
    private final Bucket bucket;
    private final WatchedRepository repository;
    private final @Nullable ObjectCipher cipher;
    private final Claims claims;
    private final Interleaving commands = new Interleaving();
    private final Map<Interleaving.Actor, Command> running = new HashMap<>();
    private final List<String> trace = new ArrayList<>();

    /** Each store replaces the one before it. */
    private final List<Site> sites = new ArrayList<>();

    /** The step until which each fault lasts. */
    private final Map<Bucket.Fault, Integer> faults = new EnumMap<>(Bucket.Fault.class);

    /** The first store that still gets commands. */
    private int firstSite;

    private boolean calm;
    private int step;
    private int started;
    private int emptied;

    /** The last fault, deletion or change of the followed store. A status may lag behind it. */
    private Instant disturbed = Instant.MIN;

    private @Nullable Site followed;

    RepositorySimulation(long seed) {
        random = Seeds.random(seed);
        bucket = new Bucket(clock, random, random.nextBoolean());
        bucket.strikes = this::strikes;
        repository = new WatchedRepository(bucket, clock);
        Random keys = new Random(seed);
        cipher = random.nextInt(4) == 0 ? null : EncryptionKey.parse(Secret.generate(keys), keys);
        claims = new Claims(bucket, cipher, sites, clock, KEEP);
        sites.add(new Site(clock, random.nextLong()));
    }

    /** Returns what happened, without the names of objects. */
    List<String> run() throws IOException {
        try {
            write(sites.getLast());
            startFirstBackups();
            Interleaving.Actor actor = null;
            for (step = 0; step < STEPS; step++) {
                List<Interleaving.Actor> actors = commands.running().stream()
                        .filter(each -> command(each).slowUntil <= step)
                        .toList();
                if (actors.isEmpty() || random.nextInt(10) == 0) {
                    happen();
                } else {
                    if (actor == null || !actors.contains(actor) || random.nextInt(5) == 0) {
                        actor = any(actors);
                    }
                    step(actor);
                }
                check();
            }
            recover();
            return trace;
        } catch (AssertionError e) {
            List<String> last = trace.subList(Math.max(0, trace.size() - 60), trace.size());
            throw new AssertionError(
                    "step " + step + ": " + e.getMessage() + "\nThe last steps:\n  " + String.join("\n  ", last), e);
        }
    }

    private void step(Interleaving.Actor actor) {
        note(command(actor) + ": " + actor.call.replaceAll("[/-].*", ""));
        boolean deletes = actor.call.matches("delete (backups/\\d|files|log).*");
        actor.step();
        if (deletes) {
            disturbed = clock.instant();
        }
        // A slow request lets other commands do much between a check and the change that relies on it.
        if (actor.call.matches("(put|delete) .*") && random.nextInt(actor.call.endsWith(Marker.OBJECT) ? 2 : 25) == 0) {
            command(actor).slowUntil = step + random.nextInt(120);
        }
    }

    private void check() throws IOException {
        for (Throwable failure : commands.failures()) {
            throw failure instanceof AssertionError error ? error : new AssertionError(failure.toString(), failure);
        }
        Site next = claims.followed();
        if (next != null && followed != null && !next.equals(followed)) {
            disturbed = clock.instant();
        }
        followed = next;
        claims.checkSafeMoments();
    }

    private void happen() {
        int choice = random.nextInt(100);
        Site site = random.nextBoolean() ? sites.getLast() : any(sites.subList(firstSite, sites.size()));
        if (choice < 24) {
            write(site);
        } else if (choice < 46) {
            start(any(List.of(Kind.CREATE, Kind.CREATE, Kind.RUN, Kind.PRUNE, Kind.PRUNE, Kind.VERIFY)), site);
        } else if (choice < 62) {
            pass(Duration.ofSeconds(random.nextInt(45)));
        } else if (choice < 68) {
            pass(Duration.ofMinutes(random.nextInt(20)));
        } else if (choice < 71) {
            kill();
        } else if (choice < 81) {
            Bucket.Fault fault = any(List.of(Bucket.Fault.values()));
            note("fault " + fault);
            faults.put(
                    fault, step + random.nextInt(fault == Bucket.Fault.FULL || fault == Bucket.Fault.AWAY ? 25 : 200));
        } else if (choice < 86) {
            Duration error = clockError(4);
            note("clock of store " + sites.indexOf(site) + " is off by " + error.toDays() + " days");
            site.setClockError(error);
        } else if (choice < 91) {
            site.down = !site.down && random.nextInt(4) == 0;
            note("store " + sites.indexOf(site) + (site.down ? " is down" : " is up"));
        } else if (choice < 93) {
            note("log of store " + sites.indexOf(site) + " is gone");
            site.logIsGone = true;
        } else if (choice < 95) {
            replaceStore();
        } else if (hasRemains() || (choice == 99 && followed != null)) {
            empty();
        }
    }

    private Duration clockError(int oneIn) {
        return random.nextInt(oneIn) > 0 ? Duration.ZERO : CLOCK_ERROR.multipliedBy(random.nextBoolean() ? 1 : -1);
    }

    private boolean strikes(Bucket.Fault fault) {
        boolean strikes =
                faults.getOrDefault(fault, 0) > step && (fault == Bucket.Fault.FULL || random.nextInt(3) == 0);
        if (strikes) {
            note("  " + fault);
            disturbed = clock.instant();
        }
        return strikes;
    }

    private void write(Site site) {
        note("write to store " + sites.indexOf(site));
        Duration took = site.write();
        clock.advance(took);
        sites.stream().filter(other -> !other.equals(site)).forEach(other -> other.clock.advance(took));
    }

    private void pass(Duration time) {
        if (commands.mayStall()) {
            note(time.toSeconds() + " s pass");
            clock.advance(time);
            sites.forEach(site -> site.clock.advance(time));
        }
    }

    private void kill() {
        if (!commands.running().isEmpty()) {
            Interleaving.Actor actor = any(commands.running());
            note("kill " + command(actor));
            actor.kill();
        }
    }

    /** The old store is cut off with its commands, and comes back by chance. */
    private void replaceStore() {
        if (sites.getLast().equals(followed) && sites.size() - firstSite < 3) {
            note("store " + sites.size() + " replaces the last one");
            sites.getLast().down = random.nextBoolean();
            sites.add(new Site(clock, random.nextLong()));
            write(sites.getLast());
            start(random.nextBoolean() ? Kind.CREATE : Kind.RUN, sites.getLast());
        }
    }

    private boolean hasRemains() {
        return !bucket.objects.containsKey(Marker.OBJECT)
                && bucket.objects.keySet().stream()
                        .anyMatch(name -> name.matches("(files|backups|log)/.*|verified|idle"));
    }

    /** An empty bucket knows no replaced stores, so they are stopped. */
    private void empty() {
        firstSite = sites.size() - 1;
        for (Interleaving.Actor actor : commands.running()) {
            if (!sites.getLast().equals(command(actor).site)) {
                actor.kill();
            }
        }
        note("the bucket is emptied");
        bucket.empty();
        emptied++;
        disturbed = clock.instant();
        claims.forget();
        // A request that is under way arrives before anybody creates a new repository.
        for (Interleaving.Actor actor : commands.running()) {
            while (!actor.ended && actor.call.matches("(put|delete) .*")) {
                step(actor);
            }
        }
        if (random.nextBoolean()) {
            startFirstBackups();
        }
    }

    private void startFirstBackups() {
        for (int left = 1 + random.nextInt(3); left > 0; left--) {
            start(random.nextInt(3) == 0 ? Kind.RUN : Kind.CREATE, sites.getLast());
        }
    }

    private void start(Kind kind, Site site) {
        List<Interleaving.Actor> actors = commands.running();
        long runs =
                actors.stream().filter(actor -> command(actor).kind == Kind.RUN).count();
        if (actors.size() < COMMANDS_MAX && (kind != Kind.RUN || runs < 2)) {
            Command command = new Command(kind, site, clockError(6));
            note("start " + command);
            running.put(commands.add(command::run), command);
        }
    }

    private void recover() throws IOException {
        commands.running().forEach(Interleaving.Actor::kill);
        faults.clear();
        calm = true;
        if (hasRemains()) {
            bucket.empty();
        }
        Site site = sites.getLast();
        site.down = false;
        site.logIsGone = false;
        site.setClockError(Duration.ZERO);
        pass(Duration.ofMinutes(11));
        write(site);
        Command command = new Command(Kind.RUN, site, Duration.ZERO);
        Interleaving.Actor actor = commands.add(command::run);
        running.put(actor, command);
        for (int calls = 0; command.rounds < 3; calls++) {
            assertThat(!actor.ended && calls < STEPS).as("the last run goes on").isTrue();
            step(actor);
            check();
        }
        OpenRepository open = OpenRepository.open(bucket.copy(), cipher);
        assertThat(Scene.restored(open, Moment.LATEST))
                .as("the latest moment at the end")
                .isEqualTo(Scene.expected(site.server.model, site.server.model.revision()));
        assertThat(Verification.verify(open, ProgressListener.NONE).damage()).isEmpty();
        assertThat(claims.comparisons()).isPositive();
    }

    private Command command(Interleaving.Actor actor) {
        return Objects.requireNonNull(running.get(actor));
    }

    private <T> T any(List<T> list) {
        return list.get(random.nextInt(list.size()));
    }

    private void note(String event) {
        trace.add(event);
    }

    @Override
    public void close() {
        commands.running().forEach(Interleaving.Actor::kill);
        sites.forEach(Site::close);
    }

    /** One command on a machine of its own. It reaches its store through this source. */
    private final class Command implements BackupSource {

        final int number = started++;
        final Kind kind;
        final Site site;
        final Duration clockError;
        int rounds;

        /** The step until which its next call is under way. */
        int slowUntil;

        /** The number of emptyings that the command must know of. */
        private int known = emptied;

        private Instant roundBegan = Instant.MIN;

        Command(Kind kind, Site site, Duration clockError) {
            this.kind = kind;
            this.site = site;
            this.clockError = clockError;
        }

        void run(WatchedRepository.Watcher watcher) throws IOException {
            Repository objects = repository.watchedBy(call -> {
                watcher.before(call);
                if (kind == Kind.CREATE && call.matches("put backups/\\d.*")) {
                    known = emptied;
                }
            });
            // The commands of a store keep the option with which it was accepted.
            OptionalLong accepted =
                    site.equals(sites.getFirst()) ? OptionalLong.empty() : OptionalLong.of(site.incarnation);
            Destination destination = new Destination(objects, cipher, accepted);
            TaskContext context = context(watcher);
            try {
                switch (kind) {
                    case CREATE -> {
                        BackupCreation.Result result =
                                BackupCreation.create(destination, List.of(this), Scene.WORK, context);
                        claim(List.of(claims.of(result.backup().name())));
                    }
                    case RUN -> repeat(destination, context);
                    case PRUNE -> {
                        var _ = Prune.delete(OpenRepository.open(objects, cipher), KEEP, context);
                    }
                    case VERIFY ->
                        Verification.verify(OpenRepository.open(objects, cipher), ProgressListener.NONE)
                                .periods()
                                .forEach(period -> claim(claims.of(period)));
                }
                note(this + " succeeds");
            } catch (IOException e) {
                note(this + " fails: " + String.valueOf(e.getMessage()).replaceAll("\\S*\\d\\S*", "#"));
            }
        }

        private TaskContext context(WatchedRepository.Watcher watcher) throws IOException {
            SimulatedFileSystem files = new SimulatedFileSystem();
            files.createDirectories(Scene.WORK);
            return new TaskContext(
                    new Environment(
                            files, clock, InstantSource.offset(clock, clockError), new Random(random.nextLong())),
                    duration -> {
                        pass(duration);
                        try {
                            watcher.before("pause");
                        } catch (IOException e) {
                            throw new UncheckedIOException(e);
                        }
                    },
                    ProgressListener.NONE);
        }

        private void repeat(Destination destination, TaskContext context) throws IOException {
            BackupRun.Schedule schedule = new BackupRun.Schedule(
                    Duration.ofMinutes(10), Duration.ofSeconds(20), random.nextBoolean() ? KEEP : null);
            BackupRun run = new BackupRun(destination, List.of(this), schedule, Scene.WORK, context);
            while (true) {
                if (random.nextInt(3) == 0 && !calm) {
                    write(site);
                }
                roundBegan = clock.instant();
                Scene.step(run);
                rounds++;
                context.pause().sleep(schedule.interval());
            }
        }

        private void claim(List<Claims.Claim> moments) {
            if (known == emptied) {
                claims.add(moments);
            }
        }

        @Override
        public String address() {
            return site.address();
        }

        @Override
        public Hold hold() throws IOException {
            return site.hold();
        }

        @Override
        public LogAnswer log(long afterIndex) throws IOException {
            return site.log(afterIndex);
        }

        @Override
        public void report(BackupStatus status) {
            note(this + " reports");
            if (disturbed.plus(NOTICE).isBefore(roundBegan)) {
                known = emptied;
                assertThat(status.archive() != null
                                && followed != null
                                && sites.indexOf(site) < sites.indexOf(followed))
                        .as("the run of a replaced store reports its archive")
                        .isFalse();
                try {
                    claims.checkStatus(status);
                } catch (IOException e) {
                    throw new UncheckedIOException(e);
                }
            }
            claim(claims.of(status));
        }

        @Override
        public String toString() {
            return kind + " " + number + " of store " + sites.indexOf(site);
        }
    }
}
