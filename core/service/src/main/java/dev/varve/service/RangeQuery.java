package dev.varve.service;

import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import org.jspecify.annotations.Nullable;

/** Which entries a range has, and in which order. Immutable. */
public final class RangeQuery {

    /** What a range shows of collections. */
    public enum Shown {
        NOTHING,
        /** Their types and sizes. */
        COLLECTIONS,
        /** Their types and sizes, and those of very long strings in place of the values. */
        TYPES,
        ITEMS
    }

    /** What a range shows of its keys. */
    private record Form(
            boolean withValues, Shown shown, @Nullable Folders folders, boolean readableOnly) {}

    private static final Form PLAIN = new Form(true, Shown.NOTHING, null, false);

    private final KeyRange asked;
    private final KeyRange keys;
    private final Order order;
    private final long limit;
    private final Form form;
    private final boolean bounded;

    private RangeQuery(KeyRange asked, KeyRange keys, Order order, long limit, Form form, boolean bounded) {
        this.asked = asked;
        this.keys = keys;
        this.order = order;
        this.limit = limit;
        this.form = form;
        this.bounded = bounded;
    }

    private static RangeQuery of(KeyRange asked, boolean bounded) {
        return new RangeQuery(asked, asked, Order.ASCENDING, Long.MAX_VALUE, PLAIN, bounded);
    }

    /** The entries from {@code start} to {@code end}, both inclusive. */
    public static RangeQuery closed(byte[] start, byte[] end) {
        return of(KeyRange.closed(start, end), true);
    }

    /**
     * The entries from {@code start}, inclusive, to {@code end}, exclusive.
     *
     * @param start null for the first key
     * @param end null for no end
     */
    public static RangeQuery between(byte @Nullable [] start, byte @Nullable [] end) {
        return of(new KeyRange(start, end), start != null && end != null);
    }

    /** The entries whose keys begin with {@code prefix}. */
    public static RangeQuery prefix(byte[] prefix) {
        return of(KeyRange.prefix(prefix), prefix.length > 0);
    }

    /**
     * The same entries, but only those that follow a key, and its folder, in the order of reading.
     *
     * @param key null for all
     */
    public RangeQuery after(byte @Nullable [] key) {
        if (key == null) {
            return this;
        }
        boolean ascending = order == Order.ASCENDING;
        byte[] folder = form.folders == null ? null : form.folders.of(key);
        KeyRange rest = folder != null
                ? Folders.after(keys, folder, ascending)
                : ascending ? keys.after(key) : keys.before(key);
        return new RangeQuery(asked, rest, order, limit, form, bounded);
    }

    /** The same entries from the last key to the first one. */
    public RangeQuery descending() {
        return new RangeQuery(asked, keys, Order.DESCENDING, limit, form, bounded);
    }

    /** The first entries, at most so many. */
    public RangeQuery limit(long entries) {
        return new RangeQuery(asked, keys, order, entries, form, bounded);
    }

    /** The same entries without their values, which are then not read. */
    public RangeQuery keysOnly() {
        return with(new Form(false, form.shown, form.folders, form.readableOnly));
    }

    /** The same entries, and the collections with their types and sizes. Otherwise a range leaves them out. */
    public RangeQuery withCollections() {
        return with(new Form(form.withValues, Shown.COLLECTIONS, form.folders, form.readableOnly));
    }

    /** Like {@link #withCollections}, but a very long string also has its size in place of its value. */
    public RangeQuery withTypes() {
        return with(new Form(form.withValues, Shown.TYPES, form.folders, form.readableOnly));
    }

    /** The same entries, and the collections with their items. The limit counts keys. */
    public RangeQuery withItems() {
        return with(new Form(form.withValues, Shown.ITEMS, form.folders, form.readableOnly));
    }

    /** The same entries, but each folder in place of its keys. Call it before {@link #after}. */
    public RangeQuery inFolders(Folders folders) {
        return with(new Form(form.withValues, form.shown, folders, form.readableOnly));
    }

    /** The same entries without those that the caller may not read. Otherwise the caller needs the right for all. */
    public RangeQuery readableOnly() {
        return with(new Form(form.withValues, form.shown, form.folders, true));
    }

    private RangeQuery with(Form other) {
        return new RangeQuery(asked, keys, order, limit, other, bounded);
    }

    /** True if the range has a prefix, or a start and an end. Others may hold more keys than their author thinks. */
    public boolean isBounded() {
        return bounded;
    }

    /** The range without regard to where it goes on. */
    public KeyRange asked() {
        return asked;
    }

    public KeyRange keys() {
        return keys;
    }

    public Order order() {
        return order;
    }

    public long limit() {
        return limit;
    }

    public Shown shown() {
        return form.shown;
    }

    public boolean withValues() {
        return form.withValues;
    }

    public @Nullable Folders folders() {
        return form.folders;
    }

    public boolean isReadableOnly() {
        return form.readableOnly;
    }
}
