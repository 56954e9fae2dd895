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
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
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

    /** Adds events, or counts those that repeat a recent one. The series is sorted once for all of them. */
    synchronized void count(List<Event> more) {
        if (more.isEmpty()) {
            return;
        }
        Map<Object, Event> last = new HashMap<>();
        events.forEach(event -> last.putIfAbsent(source(event), event));
        List<Event> counted = new ArrayList<>();
        for (Event event : more) {
            counted.add(last.merge(source(event), event, EventSeries::joinIfBurst));
        }
        addAll(counted);
    }

    private static Object source(Event event) {
        return Arrays.asList(event.action(), event.node(), event.user(), event.subject(), event.range());
    }

    private static Event joinIfBurst(Event first, Event next) {
        if (next.time().isBefore(first.time()) || first.time().plus(BURST).isBefore(next.time())) {
            return next;
        }
        return new Event(
                first.time(),
                first.kind(),
                first.action(),
                first.node(),
                first.user(),
                first.subject(),
                first.detail(),
                first.range(),
                first.count() + next.count(),
                first.warning(),
                first.message());
    }

    @GuardedBy("this")
    private void addAll(List<Event> more) {
        Map<Object, Event> distinct = new LinkedHashMap<>(); // Keeps the known events sorted.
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
