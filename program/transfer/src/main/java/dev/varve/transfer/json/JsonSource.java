package dev.varve.transfer.json;

import dev.varve.client.CollectionInfo;
import dev.varve.client.CollectionPart;
import dev.varve.client.Entry;
import dev.varve.client.EntryJson;
import dev.varve.client.Keys;
import dev.varve.client.Listed;
import dev.varve.transfer.Expires;
import dev.varve.transfer.Prefix;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.Wording;
import dev.varve.transfer.compare.RepeatedKeys;
import dev.varve.transfer.importer.FileDeadlines;
import dev.varve.transfer.importer.Item;
import dev.varve.transfer.importer.Loss;
import dev.varve.transfer.importer.Source;
import dev.varve.transfer.text.EmptyInput;
import dev.varve.transfer.text.EtcdFiles;
import dev.varve.transfer.text.SourceText;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.ObjectReadContext;
import tools.jackson.core.TokenStreamLocation;
import tools.jackson.core.exc.JacksonIOException;
import tools.jackson.core.exc.UnexpectedEndOfInputException;

/**
 * Entries as JSON objects, {@code {"key":..,"value":..}}, maybe with {@code expires} or {@code ttl}: one after another
 * or in an array, on one line or several. An object may also be a part of a collection. Or the output of etcdctl. The
 * ordinal is the number of the object.
 */
public final class JsonSource implements Source {

    private final SourceText text;
    private final JsonParser parser;
    private final byte[] prefix;
    private final StringPartsCheck strings = new StringPartsCheck();
    private final FileDeadlines deadlines = new FileDeadlines();
    private final RepeatedKeys repeats = new RepeatedKeys("line");
    /** Null if these are entries of Varve. */
    private final @Nullable EtcdOutput etcd;

    private boolean hasBegun;
    private boolean inArray;
    private long next;

    /** The deadline of the present object. */
    private @Nullable Instant expires;

    /** The key and number of the last part of a collection. */
    private byte @Nullable [] partsKey;

    private long lastPart;

    /** @param emptyValues whether the output of etcdctl may lack all values */
    public JsonSource(SourceText text, byte[] prefix, boolean emptyValues) throws IOException {
        this.text = text;
        this.etcd = EtcdOutput.of(text, emptyValues);
        this.parser = EntryJson.FACTORY.createParser(ObjectReadContext.empty(), text.text());
        this.prefix = prefix;
    }

    @Override
    public String fingerprint() {
        return text.fingerprint("JSON");
    }

    @Override
    public long steps() {
        return text.size();
    }

    @Override
    public @Nullable Item next() throws IOException {
        Listed entry;
        int line = 1;
        try {
            if (etcd != null) {
                Entry listed = etcd.next(parser);
                return listed == null ? null : noted(item(listed), line());
            }
            JsonToken token = parser.nextToken();
            if (token == null && !hasBegun) {
                throw EmptyInput.refusal(text.name());
            }
            hasBegun = true;
            while (token == (inArray ? JsonToken.END_ARRAY : JsonToken.START_ARRAY)) {
                inArray = !inArray;
                token = parser.nextToken();
            }
            line = line();
            if (token == null) {
                strings.requireComplete();
                return null;
            }
            expires = null;
            entry = EntryJson.readListed(parser, this::readsExpires);
            if (expires != null && entry.ttl() != null) {
                throw new IllegalArgumentException("both \"ttl\" and \"expires\" are given");
            }
            strings.add(entry);
        } catch (EntryJson.MalformedEntryException | IllegalArgumentException e) {
            throw malformed(etcd == null ? line : line(), e.getMessage(), e);
        } catch (JacksonIOException e) {
            throw new TransferException(text.name() + ": " + Wording.failure(e), e);
        } catch (JacksonException e) {
            // What is not closed is missing at the end, but wrong where it begins.
            TokenStreamLocation at = e instanceof UnexpectedEndOfInputException ? null : e.getLocation();
            throw malformed(at == null ? line : at.getLineNr(), Wording.json(e), e);
        }
        Item item = switch (entry) {
            case Entry string -> item(string);
            case CollectionPart part -> item(part, line);
            case CollectionInfo _ ->
                throw malformed(line, "the collection has no \"items\". List it with items=true, or export it", null);
        };
        return noted(deadlines.apply(item, expires), line);
    }

    private int line() {
        return parser.currentTokenLocation().getLineNr();
    }

    private Item noted(Item item, int line) throws IOException {
        repeats.add(item, line);
        return item;
    }

    private boolean readsExpires(String name) {
        if (!name.equals(Expires.NAME)) {
            return false;
        } else if (expires != null) {
            throw new IllegalArgumentException("\"expires\" is given twice");
        }
        expires = Expires.parse(parser.getString());
        return true;
    }

    private Item item(CollectionPart part, int line) {
        if (part.part() > 0 && !(Arrays.equals(part.key(), partsKey) && part.part() == lastPart + 1)) {
            throw new TransferException(text.name() + ", line " + line + ": part " + part.part() + " of "
                    + Keys.show(part.key()) + " does not follow part " + (part.part() - 1) + ", so the collection would"
                    + " be incomplete. Keep all its parts together in one file, in their order.");
        }
        partsKey = part.key();
        lastPart = part.part();
        byte[] key = Prefix.add(prefix, part.key());
        return Item.of(
                next++, new CollectionPart(key, part.type(), part.part(), part.items(), part.ttl()), text.advance());
    }

    private Item item(Entry entry) {
        partsKey = null;
        return Item.of(next++, Prefix.add(prefix, entry.key()), entry.value(), entry.ttl(), text.advance());
    }

    @Override
    public List<String> remarks() {
        return etcd == null ? List.of() : List.of("This is the output of etcdctl.");
    }

    @Override
    public List<String> findings() {
        return etcd == null ? deadlines.findings() : etcd.findings();
    }

    @Override
    public List<Loss> losses() {
        List<Loss> losses = new ArrayList<>(repeats.losses());
        losses.addAll(etcd == null ? List.of() : etcd.losses());
        return losses;
    }

    @Override
    public boolean isWhole() {
        return etcd == null || etcd.isWhole();
    }

    private TransferException malformed(int line, @Nullable String why, @Nullable Exception cause) {
        String ofEtcd = etcd == null && next > 0 ? "" : " " + EtcdFiles.advice();
        String form = etcd != null || next > 0
                ? ""
                : " Import takes JSON objects {\"key\":\"..\",\"value\":\"..\"}, one after another or in an array;"
                        + " key64 and value64 hold base64. 'varve batch' stores one object {\"KEY\":\"VALUE\",..}."
                        + " For CSV, add --format csv.";
        return new TransferException(text.name() + ", line " + line + ": " + why + "." + form + ofEtcd, cause);
    }

    @Override
    public void close() throws IOException {
        try (repeats) {
            text.close();
        }
    }
}
