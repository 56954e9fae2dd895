package dev.varve.systemtests.chaos;

import static java.nio.file.StandardOpenOption.APPEND;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sharding.catalogue.Job.Step;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class JobLogTest {

    @Test
    void eachWholeLineIsReadOnce(@TempDir Path directory) throws IOException {
        Path first = Files.createDirectory(directory.resolve("n1")).resolve("server.log");
        Path second = Files.createDirectory(directory.resolve("n2")).resolve("server.log");
        JobLog log = new JobLog(directory, List.of("n1", "n2"));
        Files.writeString(first, """
                INFO  ShardJobs: job 1 (enable shards): members
                INFO  ShardHost: deleted the replica of shard 3
                INFO  ShardJobs: job 4 (split shard 5 off shard 2): link
                INFO  ShardJobs: job 6 (merge the shards 2 and 5 into shard 7): copy
                """);
        Files.writeString(second, "INFO  ShardJobs: job 5 (move shard 3 from n2 to n1, by the rule 'drain'): sw");

        assertThat(log.read())
                .containsExactly(
                        new JobLog.Entry(1, Step.MEMBERS, List.of(), List.of("n1")),
                        new JobLog.Entry(4, Step.LINK, List.of(2), List.of("n1")),
                        new JobLog.Entry(6, Step.COPY, List.of(2, 5), List.of("n1")));

        Files.writeString(second, "ap\n", APPEND);
        assertThat(log.read()).containsExactly(new JobLog.Entry(5, Step.SWAP, List.of(3), List.of("n2", "n2", "n1")));
        assertThat(log.read()).isEmpty();
    }
}
