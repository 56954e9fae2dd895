package dev.varve.examples;

import dev.varve.client.VarveClient;
import dev.varve.database.Codec;
import dev.varve.database.Database;
import dev.varve.database.Key;
import dev.varve.database.Page;
import dev.varve.database.Range;
import dev.varve.database.Table;
import dev.varve.database.TableWatch;
import dev.varve.embedded.EmbeddedStore;
import dev.varve.storage.StoreOptions;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.json.JsonMapper;

/**
 * A ticket service with a unique index, an index by status and time, paging in both directions, claims that expire, and
 * a watch. Any number of threads and programs may use the same tickets.
 */
public final class Tickets {

    /** The status of a ticket. */
    public enum Status {
        OPEN,
        CLOSED
    }

    /** A ticket. No two tickets have the same reference, such as the id of a customer's mail. */
    public record Ticket(long id, String reference, String title, Status status, Instant opened) {

        private Key inStatusIndex() {
            return Key.of(status.name(), opened, id);
        }
    }

    /** Tickets, the oldest first, with the cursors of the pages before and after them. A cursor is null at the end. */
    public record Listing(
            List<Ticket> tickets,
            @Nullable String previous,
            @Nullable String next) {}

    private static final JsonMapper JSON = new JsonMapper();

    private final Database db;
    private final InstantSource clock;
    private final Table<Ticket> tickets;
    private final Table<Long> byReference;
    private final Table<Long> byStatus;
    private final Table<String> claims;
    private final Table<Long> counters;

    /** Uses the tables below {@code tickets/}, so one right on that prefix covers them all. */
    public Tickets(Database db, InstantSource clock) {
        this.db = db;
        this.clock = clock;
        tickets =
                db.table("tickets/all", Codec.of(JSON::writeValueAsBytes, json -> JSON.readValue(json, Ticket.class)));
        byReference = db.table("tickets/by-reference", Codec.LONG);
        byStatus = db.table("tickets/by-status", Codec.LONG);
        claims = db.table("tickets/claims", Codec.STRING);
        counters = db.table("tickets/counters", Codec.LONG);
    }

    /** Opens a ticket, or returns null if another one has the reference. */
    public @Nullable Ticket open(String reference, String title) {
        // In the transaction, the counter would make all new tickets conflict. This way, some ids stay unused.
        long id = db.increment(counters, Key.of("id"), 1);
        Ticket ticket = new Ticket(id, reference, title, Status.OPEN, clock.instant());
        boolean isNew = db.transactAndGet(tx -> {
            if (tx.get(byReference, Key.of(reference)) != null) {
                return false;
            }
            tx.put(tickets, Key.of(id), ticket);
            tx.put(byReference, Key.of(reference), id);
            tx.put(byStatus, ticket.inStatusIndex(), id);
            return true;
        });
        return isNew ? ticket : null;
    }

    /** Returns the ticket with a reference, or null. */
    public @Nullable Ticket find(String reference) {
        Long id = db.get(byReference, Key.of(reference));
        return id == null ? null : db.get(tickets, Key.of(id));
    }

    /** Reserves an open ticket for an agent, or extends the agent's claim. Returns false if that is not possible. */
    public boolean claim(long id, String agent, Duration time) {
        return db.transactAndGet(tx -> {
            Ticket ticket = tx.get(tickets, Key.of(id));
            String owner = tx.get(claims, Key.of(id));
            if (ticket == null || ticket.status() != Status.OPEN || (owner != null && !owner.equals(agent))) {
                return false;
            }
            tx.put(claims, Key.of(id), agent, time);
            return true;
        });
    }

    /** Closes a ticket. Returns false unless the agent has a claim on it. */
    public boolean close(long id, String agent) {
        return db.transactAndGet(tx -> {
            Ticket old = tx.get(tickets, Key.of(id));
            if (old == null || !agent.equals(tx.get(claims, Key.of(id)))) {
                return false;
            }
            Ticket closed = new Ticket(id, old.reference(), old.title(), Status.CLOSED, old.opened());
            tx.delete(claims, Key.of(id));
            tx.delete(byStatus, old.inStatusIndex());
            tx.put(byStatus, closed.inStatusIndex(), id);
            tx.put(tickets, Key.of(id), closed);
            return true;
        });
    }

    /** Returns the page after {@link Listing#next}, or the first page for null. */
    public Listing after(Status status, @Nullable String cursor, int size) {
        return list(status, cursor, size, false);
    }

    /** Returns the page before {@link Listing#previous}, or the last page for null. */
    public Listing before(Status status, @Nullable String cursor, int size) {
        return list(status, cursor, size, true);
    }

    /** Takes two requests. A ticket whose status changes between them is left out. */
    private Listing list(Status status, @Nullable String cursor, int size, boolean backwards) {
        Range range = Range.prefix(Key.of(status.name())).after(cursor == null ? null : Key.parse(cursor));
        Page<Long> ids = db.page(byStatus, backwards ? range.reversed() : range, size);
        List<Ticket> found = new ArrayList<>();
        for (Ticket ticket :
                db.getAll(tickets, ids.values().stream().map(Key::of).toList())) {
            if (ticket != null && ticket.status() == status) {
                found.add(ticket);
            }
        }
        String behind = cursor == null || ids.rows().isEmpty()
                ? null
                : ids.rows().getFirst().key().toString();
        String ahead = ids.next() == null ? null : ids.next().toString();
        return backwards ? new Listing(found.reversed(), ahead, behind) : new Listing(found, behind, ahead);
    }

    /** Reports each new or changed ticket, after the revision of an earlier watch, or from now on for null. */
    public TableWatch<Ticket> watch(@Nullable String revision) {
        return db.watch(tickets, Key.of(), revision);
    }

    /** Opens a ticket, and prints the newest ones. {@code args[0]} is the URL of a server, or a directory. */
    public static void main(String[] args) {
        if (args[0].matches("https?://.*")) {
            try (VarveClient client = VarveClient.connect(args[0])) {
                run(client.database());
            }
        } else {
            try (EmbeddedStore store = EmbeddedStore.open(Path.of(args[0]), StoreOptions.defaults())) {
                run(store.database());
            }
        }
    }

    private static void run(Database db) {
        Tickets service = new Tickets(db, InstantSource.system());
        service.open("mail-1", "The printer is on fire");
        service.before(Status.OPEN, null, 10).tickets().forEach(System.out::println);
    }
}
