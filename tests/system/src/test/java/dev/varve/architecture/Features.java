package dev.varve.architecture;

import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Assigns each class of a node to the core or to a feature, and finds the <i>ties</i>: the uses of a feature by the
 * core, or by another feature. All names are those of top-level classes, without {@code dev.varve.}.
 */
final class Features {

    /** The classes of each feature, among the resources of this package. */
    static final String LIST = "features.txt";

    /** The classes that may still have ties, among the resources of this package. */
    static final String TIES = "ties.txt";

    private static final String CORE = "core";
    private static final String PREFIX = "dev.varve.";

    /** The modules whose classes are the core, unless the list names them. */
    private static final Set<String> CORE_MODULES = Set.of("storage", "commands", "replication", "service", "server");

    /** The package that assembles the core and the features. */
    private static final String ASSEMBLY = "server";

    /** The only feature that another one may use, by its user. */
    private static final Map<String, String> ALLOWED = Map.of("backup", "shards");

    private final Map<String, String> featureByName = new HashMap<>();

    Features() {
        String feature = "";
        for (String line : Lists.lines(LIST)) {
            if (line.startsWith("[")) {
                feature = line.substring(1, line.length() - 1);
            } else {
                featureByName.put(line, feature);
            }
        }
    }

    /** Returns each class that has ties, with the classes of features that it uses. */
    SortedMap<String, Set<String>> ties(JavaClasses classes) {
        SortedMap<String, Set<String>> ties = new TreeMap<>();
        for (JavaClass type : classes) {
            String user = name(type);
            String owner = owner(user);
            if (owner == null) {
                continue;
            }
            type.getDirectDependenciesFromSelf().stream()
                    .map(dependency -> dependency.getTargetClass().getBaseComponentType())
                    .filter(target -> target.getName().startsWith(PREFIX))
                    .map(Features::name)
                    .filter(used -> isForbidden(owner, owner(used)))
                    .forEach(used ->
                            ties.computeIfAbsent(user, _ -> new TreeSet<>()).add(used));
        }
        return ties;
    }

    /** Returns the names of the list that match no class. */
    List<String> unused(JavaClasses classes) {
        Set<String> unused = new TreeSet<>(featureByName.keySet());
        classes.forEach(type -> unused.remove(listedName(name(type))));
        return List.copyOf(unused);
    }

    private static boolean isForbidden(String user, String used) {
        return used != null && !used.equals(CORE) && !used.equals(user) && !used.equals(ALLOWED.get(user));
    }

    /** Returns the feature of a class, or {@link #CORE}; null for the assembly, the libraries and the tools. */
    private String owner(String name) {
        String feature = featureByName.get(listedName(name));
        if (feature != null) {
            return feature;
        }
        boolean assembles = name.substring(0, name.lastIndexOf('.')).equals(ASSEMBLY);
        return !assembles && CORE_MODULES.contains(name.substring(0, name.indexOf('.'))) ? CORE : null;
    }

    /** Returns the most specific name of the list that matches a class, or an empty string. */
    private String listedName(String name) {
        String candidate = name;
        for (int dot = name.length(); !featureByName.containsKey(candidate); ) {
            dot = name.lastIndexOf('.', dot - 1);
            if (dot < 0) {
                return "";
            }
            candidate = name.substring(0, dot) + ".*";
        }
        return candidate;
    }

    private static String name(JavaClass type) {
        return type.getName().substring(PREFIX.length()).split("\\$", -1)[0];
    }
}
