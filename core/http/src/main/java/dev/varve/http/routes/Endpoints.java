package dev.varve.http.routes;

import dev.varve.protocol.Routes;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The table of all routes of the HTTP port: those of the core, and those that the features add. Immutable. */
public final class Endpoints {

    /**
     * The method that returns the allowed methods of a path. Every path supports it, and load balancers use it as a
     * probe.
     */
    static final String OPTIONS = "OPTIONS";

    /** The target for the server as a whole, which supports only {@code OPTIONS}. */
    private static final String SERVER = "*";

    private final List<Endpoint> all;
    private final Map<String, Resource> resources;

    /** The resources whose path has a variable part. */
    private final List<Resource> variableResources;

    private final List<Resource> directories;

    /**
     * The endpoints of one path.
     *
     * @param allow the value of the {@code Allow} header
     * @param byMethod the endpoint of each method, except {@code OPTIONS}
     */
    record Resource(String path, String allow, Map<String, Endpoint> byMethod) {

        /** The endpoint whose metrics count a refused request; null if there is none. */
        @Nullable
        Endpoint refusing(String method) {
            Endpoint asked = byMethod.get(method);
            return asked != null || method.equals(OPTIONS) || byMethod.isEmpty()
                    ? asked
                    : byMethod.values().iterator().next();
        }

        /** Returns the variable parts of a request's path, or null if the path does not match this resource. */
        @Nullable
        List<String> variables(String requested) {
            String[] parts = path.split("/", -1);
            String[] asked = requested.split("/", -1);
            List<String> variables = new ArrayList<>(2);
            for (int i = 0; i < parts.length; i++) {
                if (asked.length != parts.length || (!parts[i].equals(Routes.ID) && !parts[i].equals(asked[i]))) {
                    return null;
                }
                if (parts[i].equals(Routes.ID)) {
                    variables.add(asked[i]);
                }
            }
            return variables;
        }
    }

    public Endpoints(List<Endpoint> ofFeatures) {
        all = Stream.of(
                        OriginalContract.ENDPOINTS,
                        KeyEndpoints.ENDPOINTS,
                        RangeEndpoints.ENDPOINTS,
                        ReadHandler.ENDPOINTS,
                        BatchEndpoint.ENDPOINTS,
                        WatchHandler.ENDPOINTS,
                        ClusterEndpoints.ENDPOINTS,
                        EventEndpoints.ENDPOINTS,
                        UserEndpoints.ENDPOINTS,
                        ofFeatures,
                        ServerEndpoints.ENDPOINTS)
                .flatMap(List::stream)
                .filter(endpoint -> !endpoint.isDirectory())
                .toList();
        directories = ofFeatures.stream()
                .filter(Endpoint::isDirectory)
                .map(endpoint -> resource(endpoint.path(), List.of(endpoint)))
                .toList();
        resources = resources(all);
        variableResources = resources.values().stream()
                .filter(resource -> resource.path().contains(Routes.ID))
                .toList();
    }

    /** Returns the endpoints of a path, or null if there are none. */
    @Nullable
    Resource at(String method, String path) {
        if (path.equals(SERVER) && !method.equals(OPTIONS)) {
            return null;
        }
        Resource resource = resources.get(path);
        if (resource == null) {
            for (Resource each : variableResources) {
                if (each.variables(path) != null) {
                    return each;
                }
            }
            return directories.stream()
                    .filter(each -> (path + "/").startsWith(each.path()))
                    .findFirst()
                    .orElse(null);
        }
        return resource;
    }

    /** Returns the advice for a path that has no endpoints. */
    String remedy(String path) {
        String routes = "The routes are " + paths() + ".";
        return Stream.of(Routes.KEY, Routes.KEYS, Routes.READ, Routes.PUT, Routes.DELETE)
                .filter(route -> path.startsWith(route + "/"))
                .map(route -> route.equals(Routes.KEYS) ? Routes.KEY : route)
                .map(route -> "A key is a parameter, not a part of the path: use " + route + "?key=KEY. " + routes)
                .findFirst()
                .orElse(routes);
    }

    /** Lists all paths, for the message to a client that used an unknown one. */
    String paths() {
        List<String> paths = resources.keySet().stream()
                .filter(path -> path.length() > 1)
                .map(path -> path.replace(Routes.ID, "ID"))
                .toList();
        return String.join(", ", paths.subList(0, paths.size() - 1)) + " and " + paths.getLast();
    }

    /** Returns all entries of the table. */
    public List<Endpoint> all() {
        return all;
    }

    private static Map<String, Resource> resources(List<Endpoint> all) {
        Map<String, List<Endpoint>> byPath = new LinkedHashMap<>();
        all.forEach(each ->
                byPath.computeIfAbsent(each.path(), path -> new ArrayList<>()).add(each));
        Map<String, Resource> resources = new LinkedHashMap<>();
        byPath.forEach((path, endpoints) -> resources.put(path, resource(path, endpoints)));
        resources.put(SERVER, new Resource(SERVER, allow(List.of("GET", "HEAD", "PUT", "POST", "DELETE")), Map.of()));
        return resources;
    }

    private static Resource resource(String path, List<Endpoint> endpoints) {
        Map<String, Endpoint> byMethod = new LinkedHashMap<>();
        for (Endpoint endpoint : endpoints) {
            for (String method : endpoint.methods()) {
                if (byMethod.put(method, endpoint) != null) {
                    throw new IllegalStateException("two endpoints for " + method + " " + path);
                }
            }
        }
        return new Resource(path, allow(byMethod.keySet()), byMethod);
    }

    private static String allow(Collection<String> methods) {
        return String.join(", ", methods) + ", " + OPTIONS;
    }
}
