package dev.varve.backup.tasks;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.testkit.SimulatedClock;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Semaphore;
import java.util.random.RandomGenerator;

/** Runs commands on threads, one at a time. A seed decides which one makes its next call, and which one is killed. */
final class Interleaving {

    /** Ends a command like {@code kill -9}: all its further calls throw this, too. */
    static final class Killed extends Error {
        private static final long serialVersionUID = 1L;
    }

    @FunctionalInterface
    interface Body {
        void run(WatchedRepository.Watcher watcher) throws IOException;
    }

    private static final int STEPS_MAX = 100_000;

    private final List<Actor> actors = new ArrayList<>();
    private final Semaphore yielded = new Semaphore(0);
    private final List<Throwable> failures = new CopyOnWriteArrayList<>();

    /** A command that waits before each of its calls. */
    final class Actor {
        final Semaphore turn = new Semaphore(0);
        final Thread thread;
        volatile String call = "";
        volatile boolean killed;
        volatile boolean ended;

        Actor(Body body) {
            thread = Thread.ofPlatform().daemon().unstarted(() -> run(body));
        }

        /** Lets the command make the call before which it waits, and go on until its next one. */
        void step() {
            turn.release();
            yielded.acquireUninterruptibly();
            actors.removeIf(each -> each.ended);
        }

        void kill() {
            killed = true;
            step();
        }

        private void run(Body body) {
            turn.acquireUninterruptibly();
            try {
                body.run(this::await);
            } catch (Killed e) {
                // As planned.
            } catch (IOException | RuntimeException | Error e) {
                failures.add(e);
            }
            ended = true;
            yielded.release();
        }

        private void await(String next) throws IOException {
            if (!Thread.currentThread().equals(thread)) {
                throw new IOException("only the command's own thread takes part");
            }
            if (!killed) {
                call = next;
                yielded.release();
                turn.acquireUninterruptibly();
            }
            if (killed) {
                throw new Killed();
            }
        }
    }

    Actor add(Body body) {
        Actor actor = new Actor(body);
        actors.add(actor);
        actor.thread.start();
        return actor;
    }

    /** The commands that have not ended. */
    List<Actor> running() {
        return List.copyOf(actors);
    }

    List<Throwable> failures() {
        return failures;
    }

    /** No lock with a time limit protects a single request that hangs for longer than that limit. */
    boolean mayStall() {
        return actors.stream().noneMatch(each -> each.call.matches("(put (shards/\\d+/)?backups|put varve|delete).*"));
    }

    /** Runs all commands to their ends, and returns their failures. */
    List<Throwable> run(RandomGenerator random, SimulatedClock clock) {
        Actor actor = actors.getFirst();
        for (int step = 0; !actors.isEmpty(); step++) {
            assertThat(step).isLessThan(STEPS_MAX);
            if (actor.ended || random.nextInt(6) == 0) {
                actor = actors.get(random.nextInt(actors.size()));
            }
            actor.killed = random.nextInt(150) == 0;
            if (random.nextInt(100) == 0 && mayStall()) {
                clock.advance(Duration.ofMinutes(random.nextBoolean() ? 2 : 11));
            }
            actor.step();
        }
        return failures;
    }
}
