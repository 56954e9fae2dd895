package dev.varve.http.routes;

import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.KeysJson;
import dev.varve.protocol.ProblemException;
import dev.varve.service.ItemsReader;
import java.nio.ByteBuffer;
import java.util.Base64;
import org.jspecify.annotations.Nullable;

/** Produces a page of a collection that is already in memory. A position in a collection is URL-safe base64. */
final class ItemsSource implements BodySource {

    private final KeysJson json = new KeysJson(true);
    private final long revision;

    ItemsSource(ItemsReader.Page page, long revision) {
        this.revision = revision;
        byte[] next = page.next();
        json.itemPage(
                page.key(),
                page.type().text(),
                page.size(),
                page.keyRevision().toString(),
                page.items(),
                next == null ? null : Base64.getUrlEncoder().withoutPadding().encodeToString(next),
                page.expiresInMillis());
    }

    /**
     * Parses the {@code next} of a page. Null stands for the start.
     *
     * @throws ProblemException if it is malformed
     */
    static byte[] position(@Nullable String after) {
        try {
            return after == null ? new byte[0] : Base64.getUrlDecoder().decode(after);
        } catch (IllegalArgumentException e) {
            throw new ProblemException(
                    ErrorCode.MALFORMED_PARAMETER,
                    "The query parameter \"after\" is not a position in a collection.",
                    "Send \"next\" of the page before, unchanged.");
        }
    }

    @Override
    public boolean fill(ByteBuffer out) {
        return json.drain(out);
    }

    @Override
    public long revision() {
        return revision;
    }

    @Override
    public void close() {}
}
