package dev.varve.systemtests.requests;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A user who may monitor and read everything sends every request to a follower. None makes a log grow. */
@Tag("proof")
class ReadersTest {

    /** The leader also logs its time now and then, so a request counts only if the log grows with each attempt. */
    private static final int ATTEMPTS = 3;

    private static final Input INPUT = Input.under("app/");
    private static final Pattern REVISION = Pattern.compile("(?i)Varve-Revision: (\\S+)");

    @Test
    void aUserWhoMayWriteNothingCausesNoWrite(@TempDir Path directory) throws IOException {
        try (Nodes nodes = new Nodes(directory)) {
            String follower = nodes.start(List.of("app/l", "b")).getLast();
            try (Wire root = nodes.connect(follower, false, null)) {
                root.http("PUT /v1/users/reader", "{\"rights\":[{\"read\":\"\"},{\"monitor\":true}]}", null);
                String secret = root.http("POST /v1/users/reader/secrets", "", null)
                        .body()
                        .replaceAll("(?s).*\"secret\":\"([^\"]*)\".*", "$1");
                List<Row> writing = new ArrayList<>();
                String revision = revision(root);
                for (Row row : Requests.part(0)) {
                    int writes = 0;
                    for (int attempt = 0; attempt == writes && attempt < ATTEMPTS; attempt++) {
                        String before = revision;
                        try (Wire wire = nodes.connect(follower, row.isRedis(), null)) {
                            send(wire, row, secret);
                        }
                        revision = revision(root);
                        writes += revision.equals(before) ? 0 : 1;
                    }
                    if (writes == ATTEMPTS) {
                        writing.add(row);
                    }
                }

                assertThat(writing).isEmpty();
            }
        }
    }

    /** Sends a request alone, and a command also in a transaction with a watched key. */
    private static void send(Wire wire, Row row, String secret) throws IOException {
        if (row.isRedis()) {
            assertThat(wire.call("AUTH", secret).isError()).isFalse();
        }
        wire.call(row, INPUT, secret);
        if (row.isRedis() && !row.endsTransaction()) {
            wire.call("WATCH", "app/watched");
            wire.call("MULTI");
            wire.call(row, INPUT, secret);
            wire.call("EXEC");
        }
    }

    private static String revision(Wire root) throws IOException {
        Wire.Answer answer = root.http("GET /v1/keys?count_only=true", "", null);
        Matcher revision = REVISION.matcher(answer.text());
        assertThat(revision.find()).as("%s", answer).isTrue();
        return revision.group(1);
    }
}
