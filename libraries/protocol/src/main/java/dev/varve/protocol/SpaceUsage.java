package dev.varve.protocol;

import java.util.List;

/**
 * The space that the keys under a prefix take: the report of a node in the answer of {@value Routes#USAGE}.
 *
 * <pre>{@code
 * {"node":"n1","keys":1200001,"bytes":734003212,"estimated":true,"complete":true,"omitted":0,"children":[
 *  {"prefix":"app/logs/","keys":1200000,"bytes":734003200,"estimated":true},
 *  {"key":"app/conf","keys":1,"bytes":12,"estimated":false}]}
 * }</pre>
 *
 * @param keys the keys under the prefix, also those of omitted children
 * @param bytes the bytes of these keys and their values
 * @param estimated true if any number is an estimate
 * @param complete false if the timeout ended the count. The numbers then cover only the first children in key order
 * @param omitted the number of smaller children that were counted, but are not listed
 * @param children the largest first
 */
public record SpaceUsage(
        long keys, long bytes, boolean estimated, boolean complete, long omitted, List<Child> children) {

    public static final NodeReports.Form<SpaceUsage> FORM = new NodeReports.Form<>(SpaceUsage::write, SpaceUsage::read);

    public SpaceUsage {
        children = List.copyOf(children);
    }

    /**
     * A folder or a key directly under the prefix.
     *
     * @param name from its first byte on. That of a folder ends with the separator
     * @param folder true for a folder, whose field in JSON is {@code prefix}; false for a {@code key}
     */
    public record Child(ShownKey name, boolean folder, long keys, long bytes, boolean estimated) {

        private void write(JsonWriter json) {
            name.write(folder ? "prefix" : "key", json);
            json.number("keys", keys);
            json.number("bytes", bytes);
            json.flag("estimated", estimated);
        }

        private static Child read(JsonFields json) {
            boolean folder = json.has("prefix") || json.has("prefix64");
            return new Child(
                    ShownKey.read(folder ? "prefix" : "key", json),
                    folder,
                    json.number("keys"),
                    json.number("bytes"),
                    json.flag("estimated"));
        }
    }

    private void write(JsonWriter json) {
        json.number("keys", keys);
        json.number("bytes", bytes);
        json.flag("estimated", estimated);
        json.flag("complete", complete);
        json.number("omitted", omitted);
        json.objects("children", children, Child::write);
    }

    private static SpaceUsage read(JsonFields json) {
        return new SpaceUsage(
                json.number("keys"),
                json.number("bytes"),
                json.flag("estimated"),
                json.flag("complete"),
                json.number("omitted"),
                json.objects("children", Child::read));
    }
}
