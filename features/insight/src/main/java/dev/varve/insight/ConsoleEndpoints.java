package dev.varve.insight;

import dev.varve.http.metrics.OperationKind;
import dev.varve.http.routes.Endpoint;
import dev.varve.http.routes.HttpConnection;
import dev.varve.http.routes.Request;
import dev.varve.http.routes.RequestHead;
import dev.varve.insight.console.ConsoleFile;
import dev.varve.insight.console.ConsoleFiles;
import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.Problem;
import dev.varve.service.Permission;

/**
 * Serves the static files of the console. They hold no data, so they need no secret, and are served before the store is
 * open. Redirects are relative, so the console also works under a path that a proxy adds.
 */
public final class ConsoleEndpoints {

    /** The address of the console, relative to {@code /}. */
    public static final String LOCATION = "console/";

    private static final String DIRECTORY = "/" + LOCATION;

    /**
     * Allows only the console's own files and requests to this server. Images of stored values are blobs. Trusted Types
     * make the browser refuse to parse any text as markup, as {@code innerHTML} would.
     */
    private static final String POLICY = "default-src 'none'; script-src 'self'; style-src 'self';"
            + " img-src 'self' blob:; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none';"
            + " require-trusted-types-for 'script'";

    private static final String PROTECTION = "Content-Security-Policy: " + POLICY + "\r\n"
            + "X-Content-Type-Options: nosniff\r\n"
            + "Referrer-Policy: same-origin\r\n";

    private static final byte[] NO_BODY = new byte[0];

    private static final Problem OFF = new Problem(
            ErrorCode.NO_SUCH_ROUTE,
            "The console of this server is turned off.",
            "Start the server without --console=off.");
    private static final Problem MISSING =
            new Problem(ErrorCode.NO_SUCH_ROUTE, "The console has no such file.", "Open " + DIRECTORY + ".");
    private static final Problem CHANGED = new Problem(
            ErrorCode.PRECONDITION_FAILED,
            "The file has no ETag that If-Match lists.",
            "Send the request without If-Match.");

    private ConsoleEndpoints() {}

    /**
     * Returns the endpoint of all files.
     *
     * @param isOn false to answer that the console is turned off
     */
    public static Endpoint files(boolean isOn) {
        return Endpoint.read(DIRECTORY, Permission.NONE, OperationKind.OTHER, parameters -> {
                    RequestHead head = parameters.head();
                    return isOn
                            ? (connection, request, body) -> serve(connection, request, head)
                            : (connection, request, body) -> connection.fail(request, OFF);
                })
                .withoutStore()
                .conditional();
    }

    private static void serve(HttpConnection connection, Request request, RequestHead head) {
        if (!head.path().startsWith(DIRECTORY)) { // The slash is missing.
            connection.redirect(request, LOCATION);
            return;
        }
        String name = head.path().substring(DIRECTORY.length());
        ConsoleFile file = ConsoleFiles.find(name.isEmpty() ? ConsoleFiles.INDEX : name);
        if (file == null) {
            connection.fail(request, MISSING);
            return;
        }
        if (!head.conditions().holdsMatch(file.tag())) {
            connection.fail(request, CHANGED);
            return;
        }
        // A 304 has the policy too, since an upgrade may change the policy and leave the file as it is.
        String headers = "ETag: \"" + file.tag() + "\"\r\n" + PROTECTION;
        if (head.conditions().holdsNoneMatch(file.tag())) {
            connection.revalidated(request, 200, headers + "Content-Type: " + file.mediaType() + "\r\n", file.bytes());
        } else {
            connection.revalidated(request, 304, headers, NO_BODY);
        }
    }
}
