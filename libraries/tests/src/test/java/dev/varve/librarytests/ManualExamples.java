package dev.varve.librarytests;

import dev.varve.client.ClientOptions;
import dev.varve.client.VarveClient;
import dev.varve.database.Codec;
import dev.varve.database.Database;
import dev.varve.database.DatabaseException;
import dev.varve.database.Key;
import dev.varve.database.Lock;
import dev.varve.database.Locks;
import dev.varve.database.Page;
import dev.varve.database.Range;
import dev.varve.database.RowChange;
import dev.varve.database.Table;
import dev.varve.database.TableWatch;
import dev.varve.embedded.EmbeddedStore;
import dev.varve.storage.StoreOptions;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.Consumer;
import tools.jackson.databind.json.JsonMapper;

/** The Java of the manual. {@code ManualExamplesTest} compares the texts, and {@link RecipesTest} runs the recipes. */
final class ManualExamples {

    // @start region=order :
    record Order(long id, String customer, Instant placed) {}
    // @end

    private final Database db;

    ManualExamples(Database db) {
        this.db = db;
    }

    static void firstRow() {
        // @start region=firstRow :
        try (VarveClient client = VarveClient.connect("http://127.0.0.1:8080")) {
            Database db = client.database();
            Table<String> cities = db.table("cities", Codec.STRING);
            db.put(cities, Key.of("se"), "Uppsala");
            System.out.println(db.get(cities, Key.of("se"))); // Uppsala
        }
        // @end
    }

    static void connect(String secret, Consumer<Database> service) {
        // @start region=connect :
        ClientOptions options = ClientOptions.defaults().withSecret(secret); // null without users
        try (VarveClient client = VarveClient.connect("http://127.0.0.1:8080", options)) {
            service.accept(client.database());
        }
        // @end
    }

    static void embedded(Path directory, Consumer<Database> service) {
        // @start region=embedded :
        try (EmbeddedStore store = EmbeddedStore.open(directory, StoreOptions.defaults())) {
            service.accept(store.database());
        }
        // @end
    }

    static int status(DatabaseException failure) {
        // @start region=status :
        int status = switch (failure.kind()) {
            case CONFLICT, UNAVAILABLE -> 503; // nothing was written, and the caller can try again
            case OUTCOME_UNKNOWN -> 504; // the write may have been applied
            default -> 500;
        };
        // @end
        return status;
    }

    Table<Order> tables() {
        // @start region=tables :
        JsonMapper json = new JsonMapper(); // Jackson
        Codec<Order> codec = Codec.of(json::writeValueAsBytes, bytes -> json.readValue(bytes, Order.class));
        Table<Order> orders = db.table("shop/orders", codec);
        // @end
        return orders;
    }

    Order create(Table<Order> orders, String customer) {
        // @start region=create :
        Table<Long> counters = db.table("shop/counters", Codec.LONG);
        long id = db.increment(counters, Key.of("orders"), 1);
        Instant now = Instant.now().truncatedTo(ChronoUnit.MILLIS); // as precise as a Date of JavaScript
        db.put(orders, Key.of(id), new Order(id, customer, now));
        Order found = db.get(orders, Key.of(id)); // null if there is no such row
        // @end
        return found;
    }

    Table<Long> index(Table<Order> orders, Order order) {
        // @start region=index :
        Table<Long> byCustomer = db.table("shop/by-customer", Codec.LONG);
        db.transact(tx -> {
            Order old = tx.get(orders, Key.of(order.id()));
            if (old != null) {
                tx.delete(byCustomer, Key.of(old.customer(), old.placed(), old.id()));
            }
            tx.put(byCustomer, Key.of(order.customer(), order.placed(), order.id()), order.id());
            tx.put(orders, Key.of(order.id()), order);
        });
        // @end
        return byCustomer;
    }

    Key page(Table<Order> orders, Table<Long> byCustomer, Key cursor, Consumer<List<Order>> show) {
        // @start region=page :
        Range newestFirst = Range.prefix(Key.of("ann")).reversed();
        Page<Long> page = db.page(byCustomer, newestFirst.after(cursor), 50); // null for the first page
        List<Key> ids = page.values().stream().map(Key::of).toList();
        show.accept(db.getAll(orders, ids));
        Key next = page.next(); // null on the last page
        // @end
        return next;
    }

    boolean book(String guest) {
        // @start region=book :
        Table<String> seats = db.table("shop/seats", Codec.STRING);
        boolean booked = db.transactAndGet(tx -> {
            if (tx.stream(seats, Range.prefix(Key.of("friday"))).count() >= 3) {
                return false;
            }
            tx.put(seats, Key.of("friday", guest), "booked");
            return true;
        });
        // @end
        return booked;
    }

    boolean limit(String user) {
        // @start region=limit :
        Table<Long> calls = db.table("shop/calls", Codec.LONG);
        boolean allowed = db.increment(calls, Key.of(user), 1, Duration.ofHours(1)) <= 100;
        // @end
        return allowed;
    }

    boolean session(Key id) {
        // @start region=session :
        Table<String> sessions = db.table("shop/sessions", Codec.STRING);
        db.put(sessions, id, "empty cart", Duration.ofMinutes(30));
        db.transact(tx -> {
            if (tx.get(sessions, id) != null) {
                tx.putKeepingTtl(sessions, id, "one book");
            }
        });
        boolean alive = db.expire(sessions, id, Duration.ofHours(1)); // renews it
        // @end
        return alive;
    }

    void lock(Table<String> reports) {
        // @start region=lock :
        Locks locks = db.locks("shop/locks");
        try (Lock lock = locks.lock(Key.of("report"), "host-a", Duration.ofMinutes(1))) {
            lock.whenLost(Thread.currentThread()::interrupt);
            String leader = db.get(locks.holders(), Key.of("report")); // "host-a", for any client
            db.transact(tx -> {
                tx.require(lock); // commits only while the lock is held
                tx.put(reports, Key.of("daily"), "written by " + leader);
            });
        }
        // @end
    }

    void follow(Table<Order> orders, Consumer<Map<Key, Order>> use) {
        // @start region=follow :
        Map<Key, Order> copy = new ConcurrentSkipListMap<>();
        try (TableWatch<Order> watch = db.watch(orders)) {
            db.stream(orders, Range.all()).forEach(row -> copy.put(row.key(), row.value()));
            use.accept(copy);
            for (List<RowChange<Order>> write = watch.next(); write != null; write = watch.next()) {
                write.forEach(change -> change.applyTo(copy));
            }
        }
        // @end
    }
}
