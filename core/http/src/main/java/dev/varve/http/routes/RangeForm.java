package dev.varve.http.routes;

import dev.varve.protocol.EntriesJson;
import dev.varve.protocol.KeysJson;
import dev.varve.protocol.LongValue;
import dev.varve.service.RangeQuery;
import dev.varve.service.keys.RangeEntries;
import java.nio.ByteBuffer;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * How a route writes the entries of a range. After each of the first three methods, {@link #drain} is called until it
 * returns true. Each query of the entries has its own {@link #begin} and {@link #end}.
 */
interface RangeForm {

    /** Adds what stands before the first entry. */
    void begin();

    /** Adds the entry that a step has reached. Some are written to {@code out} at once. */
    void entry(RangeEntries entries, RangeEntries.Step step, ByteBuffer out);

    /** Adds what follows the last entry. Returns false if that needs further steps, and so further calls. */
    boolean end(RangeEntries entries);

    /** Writes as much of it as fits; returns true if that is all. */
    boolean drain(ByteBuffer out);

    /** The answer of {@code GET /range}: an array of entries. */
    final class Array implements RangeForm {

        private final EntriesJson json = new EntriesJson();

        @Override
        public void begin() {
            json.beginArray();
        }

        @Override
        public void entry(RangeEntries entries, RangeEntries.Step step, ByteBuffer out) {
            LongValue chunks = entries.chunks();
            if (chunks == null) {
                json.entry(entries.key(), entries.value(), out);
            } else {
                json.longEntry(entries.key(), chunks);
            }
        }

        @Override
        public boolean end(RangeEntries entries) {
            json.endArray();
            return true;
        }

        @Override
        public boolean drain(ByteBuffer out) {
            return json.drain(out);
        }
    }

    /** The answer of {@code GET /v1/keys}: a page of entries, which says where the next page begins. */
    final class Page implements RangeForm {

        /** What follows the key of an entry. */
        enum Content {
            NOTHING,
            VALUE,
            SIZE
        }

        static final long NOW = -1;

        private final KeysJson json;
        private final Content content;
        private final boolean withRevisions;
        private final long startMicros;
        private byte @Nullable [] lastKey;

        /**
         * @param withRevisions true if each key has its revision
         * @param startMicros the time from which each time to live counts; {@link #NOW} for that of its entry
         */
        Page(KeysJson json, Content content, boolean withRevisions, long startMicros) {
            this.startMicros = startMicros;
            this.json = json;
            this.withRevisions = withRevisions;
            this.content = content;
        }

        @Override
        public void begin() {
            json.begin();
        }

        @Override
        public void entry(RangeEntries entries, RangeEntries.Step step, ByteBuffer out) {
            byte[] key = entries.key();
            lastKey = key;
            boolean hasRevision = withRevisions && content != Content.SIZE && step != RangeEntries.Step.FOLDER;
            json.setRevision(hasRevision ? entries.keyRevision().toString() : null);
            if (step == RangeEntries.Step.FOLDER) {
                json.folder(key);
                return;
            }
            long expiresInMillis =
                    startMicros == NOW ? entries.expiresInMillis() : entries.expiresInMillisAt(startMicros);
            json.setExpires(startMicros == NOW ? null : entries.expires());
            if (content == Content.SIZE) {
                boolean isString = step == RangeEntries.Step.STRING;
                json.sized(
                        key,
                        isString ? null : entries.type().text(),
                        isString ? 0 : entries.size(),
                        entries.bytes(),
                        entries.keyRevision().toString(),
                        expiresInMillis);
                return;
            }
            switch (step) {
                case PART -> json.part(key, entries.type().text(), entries.part(), entries.items(), expiresInMillis);
                case COLLECTION -> json.collection(key, entries.type().text(), entries.size(), expiresInMillis);
                default -> {
                    LongValue chunks = content == Content.VALUE ? entries.chunks() : null;
                    if (chunks == null) {
                        json.entry(key, content == Content.VALUE ? entries.value() : null, expiresInMillis, out);
                    } else {
                        json.longEntry(key, chunks, expiresInMillis);
                    }
                }
            }
        }

        @Override
        public boolean end(RangeEntries entries) {
            RangeEntries.Step beyond = entries.stepBeyond();
            if (beyond == RangeEntries.Step.PAUSE) {
                return false;
            }
            json.end(
                    beyond == RangeEntries.Step.END ? null : lastKey,
                    entries.token().toString());
            return true;
        }

        @Override
        public boolean drain(ByteBuffer out) {
            return json.drain(out);
        }
    }

    /**
     * The answer of {@code POST /v1/read}. Its first queries are those of its keys, and each further one has a page.
     */
    final class Read implements RangeForm {

        private final KeysJson json = new KeysJson(false);

        private final int keyCount;
        private final List<RangeQuery> ranges;

        /** The index of the present query. */
        private int query = -1;

        private Page page = page(Page.Content.VALUE);
        private boolean hasEntry;

        Read(int keyCount, List<RangeQuery> ranges) {
            this.keyCount = keyCount;
            this.ranges = ranges;
        }

        private Page page(Page.Content content) {
            return new Page(json, content, true, Page.NOW);
        }

        @Override
        public void begin() {
            hasEntry = false;
            if (++query == 0) {
                json.begin();
            }
            if (query == keyCount) {
                json.beginRanges();
            }
            if (query >= keyCount) {
                json.beginRange(query == keyCount);
                page = page(ranges.get(query - keyCount).withValues() ? Page.Content.VALUE : Page.Content.NOTHING);
            }
        }

        @Override
        public void entry(RangeEntries entries, RangeEntries.Step step, ByteBuffer out) {
            hasEntry = true;
            page.entry(entries, step, out);
        }

        @Override
        public boolean end(RangeEntries entries) {
            if (query >= keyCount && !page.end(entries)) {
                return false;
            } else if (query < keyCount && !hasEntry) {
                json.missing();
            }
            if (query == keyCount + ranges.size() - 1) {
                if (ranges.isEmpty()) {
                    json.beginRanges();
                }
                json.endRead(entries.token().toString());
            }
            return true;
        }

        @Override
        public boolean drain(ByteBuffer out) {
            return json.drain(out);
        }
    }
}
