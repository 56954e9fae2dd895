package dev.varve.http.routes;

import dev.varve.http.options.AllowedOrigins;
import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.Headers;
import dev.varve.protocol.ParameterText;
import dev.varve.protocol.ProblemException;
import dev.varve.service.Caller;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides what web pages of other origins may do, and has the headers that tell their browsers (CORS, in the Fetch
 * standard).
 *
 * <p>A page must get no rights from its user's browser or machine. So Basic authentication is refused, which a browser
 * adds by itself once the user has logged in. And a page that only {@code *} admits never acts as {@code anonymous}.
 * Thread-safe.
 */
final class OriginCheck {

    private static final Logger logger = LoggerFactory.getLogger(OriginCheck.class);

    private static final String BASIC = "Basic";

    private static final String EXPOSED = "Access-Control-Expose-Headers: "
            + String.join(
                    ", ",
                    "ETag",
                    "Content-Range",
                    "Retry-After",
                    Headers.REVISION,
                    Headers.OLDEST_REVISION,
                    Headers.EXPIRES_IN,
                    Headers.LAG,
                    Headers.LEADER,
                    Headers.DURABILITY)
            + "\r\n";

    /** {@code X-Requested-With} must stay out of this list, since it proves that a page is the server's own. */
    private static final String ACCEPTED = "Access-Control-Allow-Headers: "
            + String.join(
                    ", ",
                    "Authorization",
                    "Cache-Control",
                    "Content-Type",
                    "If-Match",
                    "If-None-Match",
                    "If-Range",
                    "Range",
                    Headers.IDEMPOTENCY_KEY,
                    Headers.LAST_EVENT_ID,
                    Headers.MIN_REVISION)
            + "\r\nAccess-Control-Max-Age: 600\r\n";

    private final AllowedOrigins allowed;

    /** The minute in which a refusal was last logged. */
    private final AtomicLong loggedMinute = new AtomicLong(Long.MIN_VALUE);

    OriginCheck(AllowedOrigins allowed) {
        this.allowed = allowed;
    }

    /**
     * Checks a request that a browser has sent for a page of another site.
     *
     * @param sender null if the store is not open yet
     * @throws ProblemException if the page may not send it
     */
    void check(RequestHead head, @Nullable Caller sender, long nowNanos) {
        String origin = head.otherOrigin();
        String authorization = head.authorization();
        if (origin == null || !allowed.admits(origin)) {
            if (isRefusedToStrangers(head)) {
                throw refusal(origin, nowNanos);
            }
        } else if (authorization != null && authorization.regionMatches(true, 0, BASIC, 0, BASIC.length())) {
            throw new ProblemException(
                    ErrorCode.CROSS_SITE,
                    "A page of another origin cannot use Basic authentication, since browsers add that by themselves.",
                    "Send the secret as the header \"Authorization: Bearer SECRET\"; nothing was changed.");
        } else if (!allowed.lists(origin)
                && sender != null
                && sender.isAnonymous()
                && !head.method().equals(Endpoints.OPTIONS)) {
            throw new ProblemException(
                    ErrorCode.UNAUTHENTICATED,
                    "--allow-origin * admits only pages that send the secret of a user.",
                    "Add a user, and send its secret as the header \"Authorization: Bearer SECRET\". Or name the origin"
                            + " of the page in --allow-origin.");
        }
    }

    /**
     * A browser hides the answer to a read, and asks before any change but a POST. Without the option, a proxy may have
     * answered that question.
     */
    private boolean isRefusedToStrangers(RequestHead head) {
        return switch (head.method()) {
            case "GET", "HEAD" -> false;
            case "POST" -> true;
            case Endpoints.OPTIONS -> head.isPreflight();
            default -> !allowed.isEmpty();
        };
    }

    /** A browser shows the page no reason, so the log has it too. */
    private ProblemException refusal(@Nullable String origin, long nowNanos) {
        long minute = TimeUnit.NANOSECONDS.toMinutes(nowNanos);
        if (origin != null && loggedMinute.getAndSet(minute) != minute) {
            logger.warn(
                    "Refusing a request of a web page at {}. If the page is yours, give its origin to --allow-origin",
                    ParameterText.shown(origin).replaceAll("[^!-~]", "?"));
        }
        return new ProblemException(
                ErrorCode.CROSS_SITE,
                "A browser sent this request for a page of another site (see Sec-Fetch-Site or Origin).",
                "If the page is yours, start the server with its origin in --allow-origin; nothing was changed. Behind"
                        + " a proxy, let the proxy pass on Host with its port.");
    }

    /** Returns the header lines that let a page read an answer; none if its origin is not admitted. */
    String answerLines(String origin) {
        if (!allowed.admits(origin)) {
            return "";
        }
        return "Access-Control-Allow-Origin: " + (allowed.lists(origin) ? origin : AllowedOrigins.ANY)
                + "\r\nVary: Origin\r\n" + EXPOSED;
    }

    /** Returns the further lines for a preflight request that has passed the check. */
    static String preflightLines(String methods) {
        return "Access-Control-Allow-Methods: " + methods + "\r\n" + ACCEPTED;
    }
}
