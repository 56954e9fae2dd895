package dev.varve.cli.cluster;

import dev.varve.cli.JsonPage;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * What {@code /v1/cluster} says.
 *
 * @param cluster null if the store is served alone
 * @param node who was asked
 * @param leader who leads, or null
 * @param level the level of the data; null if the server is too old to say
 * @param oldestVersion the oldest version that can read this level
 * @param expired the certificates that have expired
 */
record ClusterStatus(
        @Nullable String cluster,
        String node,
        @Nullable String leader,
        long term,
        @Nullable String level,
        String oldestVersion,
        List<Member> members,
        List<Certificate> expired) {

    /** One node. */
    record Member(
            String id,
            String http,
            String role,
            boolean voter,
            boolean learner,
            boolean reachable,
            long appliedIndex,
            long lag,
            String trouble,
            String version,
            String maxLevel) {}

    /** The certificate of a port of a node. */
    record Certificate(String id, String port, String expires) {}

    /** True if somebody leads, and all nodes are reachable members. */
    boolean isWhole() {
        return leader != null
                && members.stream().allMatch(member -> member.reachable() && (member.voter() || member.learner()));
    }

    static ClusterStatus parse(String json) {
        JsonPage page = JsonPage.parse(json);
        Map<String, String> fields = page.fields();
        return new ClusterStatus(
                fields.get("cluster"),
                fields.getOrDefault("node", ""),
                fields.get("leader"),
                Long.parseLong(fields.getOrDefault("term", "0")),
                fields.get("level"),
                fields.getOrDefault("oldestVersion", ""),
                page.list("members").stream().map(ClusterStatus::member).toList(),
                page.list("certificates").stream()
                        .filter(each -> Boolean.parseBoolean(each.get("expired")))
                        .map(each -> new Certificate(
                                each.getOrDefault("id", ""),
                                each.getOrDefault("port", ""),
                                each.getOrDefault("expires", "")))
                        .toList());
    }

    private static Member member(Map<String, String> fields) {
        return new Member(
                fields.getOrDefault("id", ""),
                fields.getOrDefault("http", ""),
                fields.getOrDefault("role", ""),
                Boolean.parseBoolean(fields.get("voter")),
                Boolean.parseBoolean(fields.get("learner")),
                Boolean.parseBoolean(fields.get("reachable")),
                Long.parseLong(fields.getOrDefault("appliedIndex", "0")),
                Long.parseLong(fields.getOrDefault("lag", "0")),
                fields.getOrDefault("trouble", ""),
                fields.getOrDefault("version", ""),
                fields.getOrDefault("maxLevel", ""));
    }
}
