package dev.varve.replication.messages;

import dev.varve.sequencer.operations.Expiry;
import dev.varve.sequencer.operations.Operation;
import dev.varve.storage.StoreException;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Function;

/** The names by which nodes send the constants of an enum. They never change, whatever the constants are called. */
final class WireNames<E extends Enum<E>> {

    static final WireNames<StoreException.Kind> FAILURES =
            new WireNames<>(StoreException.Kind.class, kind -> switch (kind) {
                case INVALID_ARGUMENT -> "INVALID_ARGUMENT";
                case TOO_LARGE -> "TOO_LARGE";
                case CLOSED -> "CLOSED";
                case LOCKED -> "LOCKED";
                case UNUSABLE_DIRECTORY -> "UNUSABLE_DIRECTORY";
                case UNSUPPORTED_VERSION -> "UNSUPPORTED_VERSION";
                case CORRUPTION -> "CORRUPTION";
                case DISK_FULL -> "DISK_FULL";
                case OVERLOADED -> "OVERLOADED";
                case LOG_FAILED -> "LOG_FAILED";
                case OUTCOME_UNKNOWN -> "OUTCOME_UNKNOWN";
                case BLOCKED -> "BLOCKED";
                case NO_LEADER -> "NO_LEADER";
                case UNAUTHENTICATED -> "UNAUTHENTICATED";
                case NOT_ALLOWED -> "NOT_ALLOWED";
                case NOT_A_NUMBER -> "NOT_A_NUMBER";
                case OUT_OF_RANGE -> "OUT_OF_RANGE";
                case REQUEST_REUSED -> "REQUEST_REUSED";
                case REQUEST_TABLE_FULL -> "REQUEST_TABLE_FULL";
                case SNAPSHOT_EXPIRED -> "SNAPSHOT_EXPIRED";
                case COMPACTED -> "COMPACTED";
                case IO -> "IO";
            });

    static final WireNames<Expiry.Kind> EXPIRIES = new WireNames<>(Expiry.Kind.class, kind -> switch (kind) {
        case NEVER -> "NEVER";
        case KEEP -> "KEEP";
        case IN -> "IN";
        case AT -> "AT";
        case LATER -> "LATER";
    });

    static final WireNames<Operation.Set.Only> SETS = new WireNames<>(Operation.Set.Only.class, only -> switch (only) {
        case ALWAYS -> "ALWAYS";
        case ABSENT -> "ABSENT";
        case PRESENT -> "PRESENT";
        case EQUAL -> "EQUAL";
    });

    static final WireNames<Operation.Expire.Deadlines> DEADLINES =
            new WireNames<>(Operation.Expire.Deadlines.class, only -> switch (only) {
                case ALWAYS -> "ALWAYS";
                case NONE -> "NONE";
                case PRESENT -> "PRESENT";
                case LATER -> "LATER";
                case EARLIER -> "EARLIER";
                case PRESENT_AND_EARLIER -> "PRESENT_AND_EARLIER";
            });

    private final Function<E, String> names;
    private final Map<String, E> constants = new HashMap<>();

    private WireNames(Class<E> type, Function<E, String> names) {
        this.names = names;
        for (E constant : type.getEnumConstants()) {
            constants.put(names.apply(constant), constant);
        }
    }

    String name(E constant) {
        return names.apply(constant);
    }

    /** @throws IllegalArgumentException if no constant has this name */
    E constant(String name) {
        E constant = constants.get(name);
        if (constant == null) {
            throw new IllegalArgumentException("unknown name in a message: " + name);
        }
        return constant;
    }
}
