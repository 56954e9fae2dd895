package dev.varve.sequencer.functions;

import dev.varve.storage.StoreException;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** All libraries as of one revision. Immutable. */
public final class Libraries {

    /** The limit for the {@linkplain Library#sizeBytes sizes} of all libraries. Every node holds them in memory. */
    public static final int BYTES_MAX = 4 << 20;

    public static final Libraries NONE = new Libraries(List.of());

    /** A function, and the library that has it. */
    public record Found(Library library, Library.Function function) {}

    private final SortedMap<String, Library> byName = new TreeMap<>();

    /** By their names in small letters. */
    private final Map<String, Found> functions = new HashMap<>();

    private final @Nullable String trouble;

    public Libraries(List<Library> all) {
        this.trouble = null;
        for (Library library : all) {
            byName.put(library.name(), library);
            library.functions()
                    .forEach(function -> functions.put(folded(function.name()), new Found(library, function)));
        }
    }

    private Libraries(String trouble) {
        this.trouble = trouble;
    }

    /** Returns the table of a node that does not know the libraries. */
    public static Libraries unknown(String why) {
        return new Libraries(why);
    }

    /** Returns why the libraries are not known, so that this table is empty; null if they are. */
    public @Nullable String trouble() {
        return trouble;
    }

    /** Returns this table, or throws a {@link StoreException} if the libraries are not known. */
    public Libraries known() {
        if (trouble != null) {
            throw new StoreException(StoreException.Kind.BLOCKED, trouble);
        }
        return this;
    }

    /** Returns the libraries in the order of their names. */
    public Collection<Library> all() {
        return Collections.unmodifiableCollection(byName.values());
    }

    public boolean has(String library) {
        return byName.containsKey(library);
    }

    public int functionCount() {
        return functions.size();
    }

    /** Returns the function with this name, in capitals or not; or null. */
    public @Nullable Found find(String function) {
        return functions.get(folded(function));
    }

    static String folded(String function) {
        return function.toLowerCase(Locale.ROOT);
    }
}
