package dev.varve.service.journal;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.protocol.Event;
import dev.varve.protocol.EventList;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.BinaryOperator;
import org.jspecify.annotations.Nullable;

/** The events of one kind. Each pair of user and action has an equal claim to its places. Thread-safe. */
final class EventSeries implements Part {

    static final int EVENTS_MAX = 256;

    /** A repetition within this time only raises the count of its first event. */
    private static final Duration BURST = Duration.ofSeconds(10);

    private static final Comparator<Event> NEWEST_FIRST =
            Comparator.comparing(Event::time).reversed().thenComparing(EventSeries::json);

    /** Of two copies of an event, all nodes keep the same one. */
    private static final BinaryOperator<Event> PREFERRED =
            BinaryOperator.maxBy(Comparator.comparingLong(Event::count).thenComparing(NEWEST_FIRST));

    /** Newest first. Written under this. */
    private volatile List<Event> events = List.of();

    @GuardedBy("this")
    private @Nullable Encoded encoded;

    /** Returns the events, newest first. */
    List<Event> events() {
        return events;
    }

    /** Adds an event. A copy of a known one changes nothing. */
    synchronized void add(Event event) {
        addAll(List.of(event));
    }

    /** Adds an event, or counts it if it repeats a recent one. */
    synchronized void count(Event event) {
        for (Event first : events) {
            if (first.time().plus(BURST).isBefore(event.time())) {
                break;
            }
            if (repeats(event, first)) {
                add(new Event(
                        first.time(),
                        first.kind(),
                        first.action(),
                        first.node(),
                        first.user(),
                        first.subject(),
                        first.detail(),
                        first.range(),
                        first.count() + event.count(),
                        first.warning(),
                        first.message()));
                return;
            }
        }
        add(event);
    }

    private static boolean repeats(Event event, Event first) {
        return event.action().equals(first.action())
                && event.node().equals(first.node())
                && Objects.equals(event.user(), first.user())
                && Objects.equals(event.subject(), first.subject())
                && Objects.equals(event.range(), first.range())
                && !event.time().isBefore(first.time());
    }

    @GuardedBy("this")
    private void addAll(List<Event> more) {
        Map<Object, Event> distinct = new HashMap<>();
        events.forEach(event -> distinct.put(identity(event), event));
        more.forEach(event -> distinct.merge(identity(event), event, PREFERRED));
        List<Event> all = new ArrayList<>(distinct.values());
        all.sort(NEWEST_FIRST);
        List<Event> kept = Retention.keep(all, EVENTS_MAX, event -> Arrays.asList(event.user(), event.action()));
        if (!kept.equals(events)) {
            events = kept;
            encoded = null;
        }
    }

    /** A backup command reports to every node, and each node sees a recovery at its own time. */
    private static Object identity(Event event) {
        boolean reported = event.kind().equals("backup");
        return Arrays.asList(
                reported && event.action().equals("recovered") ? null : event.time(),
                reported ? null : event.node(),
                event.action(),
                event.user(),
                event.subject(),
                event.detail(),
                event.range());
    }

    private static String json(Event event) {
        return new EventList(List.of(event), false).toJson();
    }

    @Override
    public synchronized Encoded encoded() {
        if (encoded == null) {
            encoded = new Encoded(new EventList(events, false).toJson().getBytes(UTF_8));
        }
        return encoded;
    }

    @Override
    public void merge(byte[] bytes) {
        List<Event> others = EventList.parse(new String(bytes, UTF_8)).events();
        synchronized (this) {
            addAll(others);
        }
    }

    @Override
    public Object essence() {
        return events;
    }
}
