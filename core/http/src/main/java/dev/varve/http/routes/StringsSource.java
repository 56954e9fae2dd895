package dev.varve.http.routes;

import dev.varve.protocol.KeysJson;
import dev.varve.service.RevisionToken;
import dev.varve.service.keys.MultiReader.Found;
import java.nio.ByteBuffer;
import java.util.Iterator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Produces the answer to a read of keys whose strings are already in memory. */
final class StringsSource implements BodySource {

    private final KeysJson json = new KeysJson(false);
    private final Iterator<@Nullable Found> strings;
    private final long incarnation;
    private final long revision;
    private boolean ended;

    /** @param strings null for a key that is missing */
    StringsSource(List<@Nullable Found> strings, long incarnation, long revision) {
        this.strings = strings.iterator();
        this.incarnation = incarnation;
        this.revision = revision;
        json.begin();
    }

    @Override
    public boolean fill(ByteBuffer out) {
        while (json.drain(out)) {
            if (ended) {
                return true;
            } else if (!strings.hasNext()) {
                json.beginRanges();
                json.endRead(token(revision));
                ended = true;
            } else {
                add(strings.next(), out);
            }
        }
        return false;
    }

    private void add(@Nullable Found found, ByteBuffer out) {
        if (found == null) {
            json.missing();
        } else {
            json.setRevision(token(found.revision()));
            json.entry(found.key(), found.value(), found.expiresInMillis(), out);
        }
    }

    private String token(long number) {
        return new RevisionToken(incarnation, number).toString();
    }

    @Override
    public long revision() {
        return revision;
    }

    @Override
    public void close() {}
}
