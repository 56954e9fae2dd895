package dev.varve.systemtests.chaos;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.sharding.catalogue.Job;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Follows the steps of jobs in the logs of the nodes. The root's leader logs a step just before it sends that step's
 * orders. Most steps would be over before {@code /v1/shards} has answered. For one thread.
 */
final class JobLog {

    private static final Pattern LINE = Pattern.compile("ShardJobs: job (\\d+) \\((.*?)\\): ([a-z]+)");

    /** The shards that exist before the job. */
    private static final Pattern SHARD = Pattern.compile("(?<!split |into )shards? (\\d+)(?: and (\\d+))?");

    private final Path directory;
    private final List<String> nodes;
    private final Map<String, Long> positions = new HashMap<>();

    /**
     * The start of a step.
     *
     * @param shards the shard that is split or moved, or the two that are merged
     * @param nodes the root's leader, and the source and target of a move
     */
    record Entry(long job, Job.Step step, List<Integer> shards, List<String> nodes) {}

    /** @param directory in which each node has its own */
    JobLog(Path directory, List<String> nodes) {
        this.directory = directory;
        this.nodes = nodes;
    }

    /** Returns the steps that were logged since the last call. */
    List<Entry> read() throws IOException {
        List<Entry> entries = new ArrayList<>();
        for (String node : nodes) {
            LINE.matcher(newLines(node)).results().forEach(line -> entries.add(entry(node, line)));
        }
        return entries;
    }

    private String newLines(String node) throws IOException {
        Path log = directory.resolve(node).resolve("server.log");
        long position = positions.getOrDefault(node, 0L);
        if (Files.size(log) == position) {
            return "";
        }
        try (InputStream in = Files.newInputStream(log)) {
            in.skipNBytes(position);
            String text = new String(in.readAllBytes(), ISO_8859_1);
            int whole = text.lastIndexOf('\n') + 1;
            positions.put(node, position + whole);
            return text.substring(0, whole);
        }
    }

    private Entry entry(String leader, MatchResult line) {
        Stream<String> named = Stream.of(line.group(2).split("[ ,]", -1)).filter(nodes::contains);
        List<Integer> shards = SHARD.matcher(line.group(2))
                .results()
                .limit(1)
                .flatMap(ids -> Stream.of(ids.group(1), ids.group(2)).filter(Objects::nonNull))
                .map(Integer::valueOf)
                .toList();
        return new Entry(
                Long.parseLong(line.group(1)),
                Job.Step.valueOf(line.group(3).toUpperCase(Locale.ROOT)),
                shards,
                Stream.concat(Stream.of(leader), named).toList());
    }
}
