package dev.varve.server.resp;

import dev.varve.commands.Consistency;
import dev.varve.commands.operations.KeyView;
import dev.varve.commands.operations.Operation;
import dev.varve.commands.operations.Result;
import dev.varve.commands.operations.StoredValue;
import dev.varve.redis.Database;
import dev.varve.redis.Plan;
import dev.varve.service.KeyValueService;
import dev.varve.service.Permission;
import dev.varve.service.ReadTerms;
import dev.varve.service.ResultsReader;
import dev.varve.storage.KeyRange;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;

/**
 * The section {@code keyspace} of {@code INFO}. The store has no figures for a range of keys, so this node counts small
 * databases. A larger one gets the figures of the whole store, which are upper limits.
 */
final class KeyspaceInfo extends PendingRead implements ResultsReader {

    private static final int COUNTED_MAX = 1000;
    private static final int REPLY_BYTES = 2 << 10;

    private final Function<String, Plan> reply;

    private KeyspaceInfo(RespConnection connection, Request request, Function<String, Plan> reply) {
        super(connection, request);
        this.reply = reply;
    }

    /** @param reply makes the reply from the lines of the section */
    static void answer(RespConnection connection, Request request, Function<String, Plan> reply) {
        String whole = ofStore(connection);
        if (whole.isEmpty()
                || connection.database().count() == 1
                || !connection.server().keys().hasRedisLevel()) {
            connection.plans().run(request, reply.apply(whole));
        } else {
            new KeyspaceInfo(connection, request, reply).start(Consistency.STALE);
        }
    }

    /** Returns the lines without counting: the whole store as the first database, if the user may see that. */
    static String ofStore(RespConnection connection) {
        return connection.login().caller().has(Permission.MONITOR) ? ofStore(connection, 0) : "";
    }

    private static String ofStore(RespConnection connection, int number) {
        KeyValueService keys = connection.server().keys();
        return line(number, keys.keysAtMost(connection.login().caller()), keys.keysWithDeadline());
    }

    private static String line(int number, long keys, long expires) {
        return keys == 0 ? "" : "db" + number + ":keys=" + keys + ",expires=" + expires + ",avg_ttl=0\r\n";
    }

    @Override
    void begin(ReadTerms terms) {
        int count = connection().database().count();
        List<Operation> counts = new ArrayList<>();
        for (int number = 0; number < count; number++) {
            counts.add(new Count(Database.of(number, count)));
        }
        connection().server().keys().read(connection().login().caller(), counts, terms, this);
    }

    @Override
    public void results(List<Result> counts) {
        StringBuilder lines = new StringBuilder();
        for (int number = 0; number < counts.size(); number++) {
            long both = counts.get(number).number();
            int keys = (int) both;
            lines.append(keys > COUNTED_MAX ? ofStore(connection(), number) : line(number, keys, both >> Integer.SIZE));
        }
        Plan plan = reply.apply(lines.toString());
        reply(REPLY_BYTES, out -> plan.reply().write(List.of(), connection().server()::now, out));
    }

    /** The lower half of the number counts the keys, and the upper half those with a deadline. */
    private record Count(Database database) implements Operation {

        @Override
        public List<byte[]> keys() {
            return List.of();
        }

        @Override
        public boolean onlyReads() {
            return true;
        }

        @Override
        public Result apply(KeyView view) {
            List<byte[]> found = new ArrayList<>();
            for (KeyRange range : database.ranges(new byte[0])) {
                view.scanKeys(range, (key, type) -> found.add(key) && found.size() <= COUNTED_MAX);
            }
            long expires = 0;
            for (byte[] key : found.size() > COUNTED_MAX ? List.<byte[]>of() : found) {
                StoredValue value = view.find(key);
                expires += value == null || value.deadlineMicros() == 0 ? 0 : 1;
            }
            return Result.of(expires << Integer.SIZE | found.size());
        }
    }
}
