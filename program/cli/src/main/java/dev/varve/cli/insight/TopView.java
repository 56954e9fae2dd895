package dev.varve.cli.insight;

import dev.varve.cli.Printable;
import dev.varve.protocol.ClusterStatus;
import dev.varve.protocol.HistorySeries;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Lays out a snapshot as lines.
 *
 * @param rank ranks the busiest entries
 * @param seconds the period of the busiest entries: {@link #SHORT} or {@link #LONG}
 */
record TopView(Busiest.Rank rank, int seconds) {

    static final int SHORT = 10;
    static final int LONG = 300;

    /** The size of a report that is printed once. Only sentences are wrapped to these columns. */
    private static final int REPORT_COLUMNS = 100;

    private static final int REPORT_BUSIEST = 25;
    private static final int REPORT_SLOW = 5;
    private static final int REPORT_SHARDS = 10;

    /** Keys with a smaller share of the load are not listed. They would round to less than 1 %. */
    private static final double KEY_SHARE_MIN = 0.005;

    /** The lines around the rows of busiest entries and slow requests: two empty ones, two titles, and the keys. */
    private static final int FRAME_ROWS = 5;

    private static final List<String> KINDS = List.of("key", "prefix", "user", "client");

    /** The order in which the kinds get a row. Keys get two in each round. */
    private static final List<Integer> TURNS = List.of(0, 2, 3, 1, 0);

    /** How a line stands out. */
    enum Style {
        PLAIN,
        TITLE,
        GOOD,
        NOTE,
        BAD
    }

    /** @param text has no control characters */
    record Line(String text, Style style) {

        private static final Line EMPTY = new Line("", Style.PLAIN);
    }

    TopView withOtherRank() {
        return new TopView(rank == Busiest.Rank.BYTES ? Busiest.Rank.REQUESTS : Busiest.Rank.BYTES, seconds);
    }

    TopView withOtherPeriod() {
        return new TopView(rank, seconds == SHORT ? LONG : SHORT);
    }

    /** Returns the lines for a file or pipe, with all problems and with whole keys. */
    List<String> report(Snapshot snapshot) {
        List<Line> lines = new ArrayList<>(List.of(title(snapshot)));
        lines.addAll(health(snapshot, REPORT_COLUMNS, Integer.MAX_VALUE));
        lines.add(Line.EMPTY);
        lines.addAll(nodes(snapshot, Integer.MAX_VALUE));
        lines.addAll(shards(snapshot, REPORT_SHARDS));
        lines.add(Line.EMPTY);
        lines.addAll(busiest(snapshot, REPORT_BUSIEST));
        lines.add(Line.EMPTY);
        lines.addAll(slow(snapshot, REPORT_SLOW));
        return lines.stream().map(Line::text).toList();
    }

    /**
     * Returns one line for each row of a screen. None is wider than the screen.
     *
     * @param outage why the snapshot is old; null if it is current
     */
    List<Line> screen(Snapshot snapshot, @Nullable String outage, int columns, int rows) {
        List<Line> lines = new ArrayList<>(List.of(title(snapshot)));
        int wordRows = Math.max(2, rows / 4);
        lines.addAll(
                outage == null
                        ? health(snapshot, columns, wordRows)
                        : wrap(outage, Style.BAD, columns).stream()
                                .limit(wordRows)
                                .toList());
        lines.add(Line.EMPTY);
        lines.addAll(nodes(snapshot, columns));
        lines.addAll(shards(snapshot, Math.clamp((rows - lines.size() - FRAME_ROWS) / 4, 1, REPORT_SHARDS)));
        int free = Math.max(0, rows - lines.size() - FRAME_ROWS);
        int slowRows = Math.min(SlowList.merge(snapshot.slow()).size(), Math.max(1, free / 3));
        lines.add(Line.EMPTY);
        lines.addAll(busiest(snapshot, Math.max(1, free - slowRows)));
        lines.add(Line.EMPTY);
        lines.addAll(slow(snapshot, Math.max(1, rows - lines.size() - 2)));
        while (lines.size() < rows) {
            lines.add(Line.EMPTY);
        }
        lines.set(rows - 1, new Line(keys(), Style.TITLE));
        return lines.subList(0, rows).stream()
                .map(line -> new Line(Widths.cut(line.text(), columns), line.style()))
                .toList();
    }

    private String keys() {
        return "q: quit   b: rank by " + (rank == Busiest.Rank.BYTES ? "requests" : "bytes") + "   w: busiest of "
                + withOtherPeriod().period();
    }

    private String period() {
        return seconds == SHORT ? "10 s" : "5 min";
    }

    private static Line title(Snapshot snapshot) {
        ClusterStatus cluster = snapshot.cluster();
        String node = Printable.of(cluster.node());
        return new Line(
                snapshot.time().truncatedTo(ChronoUnit.SECONDS) + "  "
                        + (cluster.cluster() == null
                                ? "single server " + node
                                : "cluster " + Printable.of(cluster.cluster()) + ", as " + node + " sees it"),
                Style.TITLE);
    }

    /** Leaves out remedies if there is too little room, and then the last sentences. */
    private static List<Line> health(Snapshot snapshot, int columns, int rows) {
        Health health = Health.of(snapshot);
        List<Line> lines = sentences(snapshot, health, true, columns);
        if (lines.size() <= rows) {
            return lines;
        }
        lines = new ArrayList<>(sentences(snapshot, health, false, columns).stream()
                .limit(rows - 1L)
                .toList());
        lines.add(new Line("'varve top --once' shows all of this, with remedies.", Style.PLAIN));
        return lines;
    }

    private static List<Line> sentences(Snapshot snapshot, Health health, boolean remedies, int columns) {
        List<Line> lines = new ArrayList<>();
        if (health.problems().isEmpty()) {
            lines.add(new Line(Health.healthy(snapshot.cluster()), Style.GOOD));
        }
        for (Health.Problem problem : health.problems()) {
            lines.addAll(wrap(problem.message() + (remedies ? " " + problem.remedy() : ""), Style.BAD, columns));
        }
        health.notes().forEach(note -> lines.addAll(wrap(note, Style.NOTE, columns)));
        return lines;
    }

    private static List<Line> wrap(String text, Style style, int columns) {
        return Widths.wrap(text, columns).stream()
                .map(line -> new Line(line, style))
                .toList();
    }

    /** A narrow screen loses the last columns. */
    private static List<Line> nodes(Snapshot snapshot, int columns) {
        Table table = new Table()
                .texts("NODE", "ROLE")
                .numbers("REQ/S", "FSYNC", "LAG", "FREE", "READ P99", "WRITE P99", "ERR/S")
                .numbers("CONNS", "CPU", "MEMORY", "FILES");
        for (NodeState node : NodeState.of(snapshot)) {
            table.add(
                    Widths.cut(Printable.of(node.name()), Math.max(8, columns / 4)),
                    Printable.of(node.role()),
                    Figures.rate(node.figure(HistorySeries.REQUESTS)),
                    Figures.seconds(node.figure(HistorySeries.FSYNC_P50)),
                    Figures.count(node.figure(HistorySeries.LAG)),
                    Figures.bytes(node.figure(HistorySeries.FREE_BYTES)),
                    Figures.seconds(node.figure(HistorySeries.READ_P99)),
                    Figures.seconds(node.figure(HistorySeries.WRITE_P99)),
                    Figures.rate(node.figure(HistorySeries.ERRORS)),
                    Figures.count(node.figure(HistorySeries.CONNECTIONS)),
                    Figures.percent(node.figure(HistorySeries.PROCESSOR)),
                    Figures.bytes(node.figure(HistorySeries.RESIDENT_BYTES)),
                    Figures.bytes(node.figure(HistorySeries.FILE_BYTES)));
        }
        return titled(table.lines(columns));
    }

    /** Returns no lines without shards, or without load. */
    private List<Line> shards(Snapshot snapshot, int rows) {
        Busiest busiest = Busiest.of(snapshot.load(), seconds, rank);
        Busiest.Rates spanning = busiest.spanning();
        if (spanning == null || busiest.shards().isEmpty()) {
            return List.of();
        }
        Table table = loadTable("SHARD").texts("MIDDLE OF THE LOAD");
        for (Busiest.Shard shard : busiest.shards().stream().limit(rows).toList()) {
            String middle = shard.middle() == null ? Figures.UNKNOWN : Figures.key(shard.middle());
            addLoad(table, Integer.toString(shard.id()), busiest, shard.rates(), middle);
        }
        addLoad(table, "spanning", busiest, spanning, "");
        List<Line> lines = titled(table.lines());
        lines.addFirst(Line.EMPTY);
        return lines;
    }

    private Table loadTable(String first) {
        boolean bytes = rank == Busiest.Rank.BYTES;
        return new Table()
                .texts(first)
                .numbers("SHARE", bytes ? "READ/S" : "READS/S", bytes ? "WRITTEN/S" : "WRITES/S");
    }

    private void addLoad(Table table, String first, Busiest busiest, Busiest.Rates rates, String last) {
        boolean bytes = rank == Busiest.Rank.BYTES;
        table.add(
                first,
                Figures.percent(busiest.share(rates, rank)),
                bytes ? Figures.bytes(rates.readBytes()) : Figures.rate(rates.reads()),
                bytes ? Figures.bytes(rates.writtenBytes()) : Figures.rate(rates.writes()),
                last);
    }

    private List<Line> busiest(Snapshot snapshot, int rows) {
        Busiest busiest = Busiest.of(snapshot.load(), seconds, rank);
        List<Busiest.Row> keys = busiest.keys().stream()
                .filter(key -> busiest.share(key, rank) >= KEY_SHARE_MIN)
                .toList();
        List<List<Busiest.Row>> lists = List.of(keys, busiest.prefixes(), busiest.users(), busiest.clients());
        if (lists.stream().allMatch(List::isEmpty)) {
            return List.of(new Line("No load was sampled in the last " + period() + ".", Style.PLAIN));
        }
        int[] counts = shareRows(lists, keys.isEmpty() ? Math.max(1, rows - 1) : rows);
        Table table = loadTable("BUSIEST").texts("BY " + rank + ", LAST " + (seconds == SHORT ? "10 S" : "5 MIN"));
        for (int kind = 0; kind < lists.size(); kind++) {
            for (int i = 0; i < counts[kind]; i++) {
                Busiest.Row row = lists.get(kind).get(i);
                addLoad(table, KINDS.get(kind), busiest, row.rates(), Figures.key(row.name()));
            }
        }
        List<Line> lines = titled(table.lines());
        if (keys.isEmpty()) {
            lines.add(new Line("No single key stands out.", Style.PLAIN));
        }
        return lines;
    }

    /** Returns how many rows each list gets. */
    private static int[] shareRows(List<List<Busiest.Row>> lists, int rows) {
        int[] counts = new int[lists.size()];
        int left = Math.min(rows, lists.stream().mapToInt(List::size).sum());
        for (int turn = 0; left > 0; turn++) {
            int kind = TURNS.get(turn % TURNS.size());
            if (counts[kind] < lists.get(kind).size()) {
                counts[kind]++;
                left--;
            }
        }
        return counts;
    }

    private static List<Line> slow(Snapshot snapshot, int rows) {
        List<SlowList.Row> slow = SlowList.merge(snapshot.slow());
        if (slow.isEmpty()) {
            return List.of(new Line(SlowList.none(snapshot.slow()), Style.PLAIN));
        }
        Table table = new Table().numbers("SLOW", "AGO").texts("NODE", "LARGEST STAGE", "REQUEST");
        for (SlowList.Row row : slow.subList(0, Math.min(rows, slow.size()))) {
            table.add(
                    Figures.micros(row.request().micros()),
                    Figures.age(Duration.between(row.request().time(), snapshot.time())),
                    Printable.of(row.node()),
                    row.largestStage(),
                    Printable.of(row.request().operation()) + (row.request().key() == null ? "" : " " + row.key()));
        }
        return titled(table.lines());
    }

    private static List<Line> titled(List<String> table) {
        List<Line> lines = new ArrayList<>();
        table.forEach(text -> lines.add(new Line(text, lines.isEmpty() ? Style.TITLE : Style.PLAIN)));
        return lines;
    }
}
