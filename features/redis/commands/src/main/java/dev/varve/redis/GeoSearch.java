package dev.varve.redis;

import dev.varve.redis.geo.Area;
import dev.varve.redis.geo.Cell;
import dev.varve.redis.geo.Point;
import dev.varve.redis.types.End;
import dev.varve.redis.types.Range;
import dev.varve.redis.types.SortedSet;
import dev.varve.sequencer.events.KeyEvent;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.KeyView;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** One call of {@code GEOSEARCH}, {@code GEOSEARCHSTORE} or a {@code GEORADIUS} command. */
final class GeoSearch {

    /** How a command names its area. */
    enum Form {
        /** By a longitude, a latitude and a radius. */
        POINT,
        /** By a member and a radius. */
        MEMBER,
        /** By options. */
        OPTIONS
    }

    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    private record Found(byte[] name, double score, double meters) {}

    private static final Comparator<Found> NEAREST_FIRST = Comparator.comparingDouble(Found::meters);

    private final Call call;
    private final KeyView view;
    private final KeyEvent event;
    private final @Nullable SortedSet set;

    /** Stays at this default only if the set does not exist. */
    private Point centre = new Point(0, 0);

    private boolean fromMember;
    private boolean fromPoint;
    private boolean byRadius;
    private boolean byBox;
    private double eastMeters;
    private double northMeters;
    private double unitMeters = 1;

    private boolean withDistance;
    private boolean withHash;
    private boolean withPoint;
    private @Nullable Comparator<Found> order;
    private boolean takesAny;

    /** 0 for all. */
    private long count;

    /** The index of the key that takes the result; 0 for none. */
    private int destination;

    private boolean storesDistance;

    static RedisCommand.Function of(Form form, boolean mayStore) {
        return (call, out) -> new GeoSearch(call, form, mayStore).run(out);
    }

    /** Returns the indexes of the source of a {@code GEORADIUS} command, and of its last destination. */
    static int[] keys(Arguments arguments) {
        int destination = 0;
        for (int i = 5; i + 1 < arguments.size(); i++) {
            if (arguments.is(i, "STORE") || arguments.is(i, "STOREDIST")) {
                destination = ++i;
            }
        }
        return destination == 0 ? new int[] {1} : new int[] {1, destination};
    }

    // ---- Arguments ----

    private GeoSearch(Call call, Form form, boolean mayStore) {
        this.call = call;
        this.view = call.view();
        this.event = form == Form.OPTIONS ? KeyEvent.GEOSEARCHSTORE : KeyEvent.GEORADIUSSTORE;
        this.destination = form == Form.OPTIONS && mayStore ? 1 : 0;
        this.set = SortedSetCommands.set(call, destination + 1);
        int next = destination + 2;
        if (form == Form.POINT) {
            next = radius(point(next));
        } else if (form == Form.MEMBER) {
            next = set == null ? next + 3 : radius(member(next));
        }
        while (next < call.size()) {
            next = option(next, form, mayStore);
        }
        check(form);
    }

    /** Reads an option. Like the methods below, it returns the index of the next argument. */
    private int option(int index, Form form, boolean mayStore) {
        int following = call.size() - 1 - index;
        if (call.is(index, "WITHDIST")) {
            withDistance = true;
        } else if (call.is(index, "WITHHASH")) {
            withHash = true;
        } else if (call.is(index, "WITHCOORD")) {
            withPoint = true;
        } else if (call.is(index, "ANY")) {
            takesAny = true;
        } else if (call.is(index, "ASC") || call.is(index, "DESC")) {
            order = call.is(index, "ASC") ? NEAREST_FIRST : NEAREST_FIRST.reversed();
        } else if (following > 0 && call.is(index, "COUNT")) {
            count = call.number(++index);
            if (count <= 0) {
                throw new CommandException("ERR COUNT must be > 0");
            }
        } else if (form == Form.OPTIONS && mayStore && call.is(index, "STOREDIST")) {
            storesDistance = true;
        } else if (form == Form.OPTIONS) {
            return areaOption(index, following);
        } else if (following > 0 && mayStore && (call.is(index, "STORE") || call.is(index, "STOREDIST"))) {
            storesDistance = call.is(index, "STOREDIST");
            destination = ++index;
        } else {
            throw CommandException.syntax();
        }
        return index + 1;
    }

    private int areaOption(int index, int following) {
        if (following > 0 && !fromPoint && call.is(index, "FROMMEMBER")) {
            return member(index + 1);
        } else if (following > 1 && !fromMember && call.is(index, "FROMLONLAT")) {
            return point(index + 1);
        } else if (following > 1 && !byBox && call.is(index, "BYRADIUS")) {
            return radius(index + 1);
        } else if (following > 2 && !byRadius && call.is(index, "BYBOX")) {
            return box(index + 1);
        }
        throw CommandException.syntax();
    }

    private int point(int index) {
        centre = GeoCommands.point(call, index);
        fromPoint = true;
        return index + 2;
    }

    private int member(int index) {
        Point place = set == null ? centre : GeoCommands.place(set, call.bytes(index));
        if (place == null) {
            throw new CommandException("ERR could not decode requested zset member");
        }
        centre = place;
        fromMember = true;
        return index + 1;
    }

    private int radius(int index) {
        double radius = GeoCommands.number(call, index, "need numeric radius");
        if (radius < 0) {
            throw new CommandException("ERR radius cannot be negative");
        }
        unitMeters = GeoCommands.unitMeters(call, index + 1);
        eastMeters = radius * unitMeters;
        northMeters = eastMeters;
        byRadius = true;
        return index + 2;
    }

    private int box(int index) {
        double width = GeoCommands.number(call, index, "need numeric width");
        double height = GeoCommands.number(call, index + 1, "need numeric height");
        if (width < 0 || height < 0) {
            throw new CommandException("ERR height or width cannot be negative");
        }
        unitMeters = GeoCommands.unitMeters(call, index + 2);
        eastMeters = width / 2 * unitMeters;
        northMeters = height / 2 * unitMeters;
        byBox = true;
        return index + 3;
    }

    private void check(Form form) {
        if (destination > 0 && (withDistance || withHash || withPoint)) {
            throw new CommandException("ERR " + (form == Form.OPTIONS ? "GEOSEARCHSTORE" : "STORE option in GEORADIUS")
                    + " is not compatible with WITHDIST, WITHHASH and WITHCOORD options");
        } else if (form == Form.OPTIONS && !fromMember && !fromPoint) {
            throw new CommandException(
                    "ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for " + call.shown(0));
        } else if (form == Form.OPTIONS && !byRadius && !byBox) {
            throw new CommandException("ERR exactly one of BYRADIUS and BYBOX can be specified for " + call.shown(0));
        } else if (takesAny && count == 0) {
            throw new CommandException("ERR the ANY argument requires COUNT argument");
        }
    }

    // ---- The search ----

    private void run(ReplyWriter out) {
        if (destination == 0) {
            List<Found> result = result();
            out.array(result.size());
            result.forEach(found -> write(out, found));
            return;
        }
        Members.store(call, out, destination, KeyType.ZSET, event, rows -> {
            SortedSet target = new SortedSet(rows);
            Consumer<Found> store =
                    found -> target.put(found.name, null, storesDistance ? found.meters / unitMeters : found.score);
            if (count == 0 || takesAny) {
                search(store);
            } else {
                result().forEach(store);
            }
            return target.size();
        });
    }

    /** Returns the members in their final order. With a count, it keeps at most twice as many in memory. */
    private List<Found> result() {
        Comparator<Found> sorting = order == null && count > 0 && !takesAny ? NEAREST_FIRST : order;
        List<Found> result = new ArrayList<>();
        search(found -> {
            Costs.keep(view, found.name);
            result.add(found);
            if (sorting != null && count > 0 && result.size() / 2 >= count) {
                keepBest(result, sorting);
            }
        });
        if (sorting != null) {
            keepBest(result, sorting);
        }
        return result;
    }

    private void keepBest(List<Found> result, Comparator<Found> sorting) {
        Costs.sort(view, result, sorting, _ -> 0);
        while (count > 0 && result.size() > count) {
            Costs.drop(view, result.removeLast().name);
        }
    }

    /** Passes on the members within the area, cell by cell. */
    private void search(Consumer<Found> receiver) {
        Area area = new Area(centre, byBox, eastMeters, northMeters);
        long[] wanted = {takesAny ? count : Long.MAX_VALUE};
        for (Cell cell : area.cells()) {
            if (set == null || wanted[0] == 0) {
                return;
            }
            Range scores = new Range.Scores((double) cell.firstScore(), false, (double) cell.endScore(), true);
            set.visit(scores, End.FIRST, 0, Long.MAX_VALUE, view::hold, row -> {
                view.spend(1);
                double score = SortedSet.score(row);
                double meters = area.metersTo(Point.ofScore(score));
                if (meters >= 0) {
                    receiver.accept(new Found(SortedSet.nameOf(row), score, meters));
                    wanted[0]--;
                }
                return wanted[0] > 0;
            });
        }
    }

    private void write(ReplyWriter out, Found found) {
        int details = (withDistance ? 1 : 0) + (withHash ? 1 : 0) + (withPoint ? 1 : 0);
        view.spend(1 + details);
        if (details > 0) {
            out.array(1 + details);
        }
        out.bulk(found.name);
        if (withDistance) {
            GeoCommands.writeDistance(out, found.meters / unitMeters);
        }
        if (withHash) {
            out.integer((long) found.score);
        }
        if (withPoint) {
            GeoCommands.write(out, Point.ofScore(found.score));
        }
    }
}
