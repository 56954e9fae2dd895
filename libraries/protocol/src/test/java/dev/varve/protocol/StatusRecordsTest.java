package dev.varve.protocol;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Instant;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import tools.jackson.core.JacksonException;

/** The status records are read as they were written, and also from older and newer servers. */
class StatusRecordsTest {

    private static final Instant TIME = Instant.parse("2031-02-03T04:05:06Z");

    @Test
    void aClusterIsReadAsItWasWritten() {
        ClusterStatus status = new ClusterStatus(
                "c1",
                "a",
                "b",
                1L << 40,
                2,
                "0.2.0",
                List.of(
                        new ClusterStatus.Member("a", "h:1", "follower", true, false, true, 9, 8, 1, null, "0.3.0", 2),
                        new ClusterStatus.Member(
                                "b", null, "unknown", false, true, false, 0, 0, 9, "\"ü😀\"\n", null, null)),
                List.of(new ClusterStatus.Certificate("a", "raft", TIME, true)));
        assertThat(ClusterStatus.parse(status.toJson())).isEqualTo(status);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {"0.1.0 | '' | ", "0.2.0 | ',\"version\":\"0.2.0\"' | 0.2.0"})
    void theClusterOfAReleasedVersionIsRead(String release, String versionField, String version) {
        String json = """
                {"cluster":null,"node":"a","leader":"a","term":0,"members":[{"id":"a","http":"h:1","role":"leader",\
                "voter":true,"learner":false,"reachable":true,"commitIndex":3,"appliedIndex":2,"lag":1,"trouble":null%s}]}
                """.formatted(versionField);
        ClusterStatus.Member member =
                new ClusterStatus.Member("a", "h:1", "leader", true, false, true, 3, 2, 1, null, version, null);
        assertThat(ClusterStatus.parse(json))
                .as(release)
                .isEqualTo(new ClusterStatus(null, "a", "a", 0, null, null, List.of(member), List.of()));
    }

    @Test
    void damageHasTheBytesOfAllVersions() {
        String json = """
                {"running":true,"passes":1,"files":14,"bytes":73400320,"found":2,"repaired":1,"damages":[\
                {"file":"07.table","offset":4096,"reason":"bad"},{"file":"08.table","offset":0,"reason":"worse"}]}
                """;
        List<DamageReport.Place> places = List.of(
                new DamageReport.Place("07.table", 4096, "bad"), new DamageReport.Place("08.table", 0, "worse"));
        DamageReport report = new DamageReport(true, 1, 14, 73_400_320, 2, 1, places);
        assertThat(report.toJson()).isEqualTo(json);
        assertThat(DamageReport.parse(json)).isEqualTo(report);
    }

    @Test
    void aComparisonIsReadAsItWasWritten() {
        ReplicaComparison comparison = new ReplicaComparison(
                false,
                17L,
                List.of(new ReplicaComparison.Replica("a", 3, "0000000000000abc", "no answer")),
                List.of(new ReplicaComparison.Difference("a", "0061", "00ff")));
        assertThat(ReplicaComparison.parse(comparison.toJson())).isEqualTo(comparison);
        assertThat(ReplicaComparison.parse(ReplicaComparison.NONE.toJson())).isEqualTo(ReplicaComparison.NONE);
    }

    @Test
    void usersAreReadAsTheyWereWritten() {
        List<UserRight> rights =
                List.of(new UserRight("read", ""), new UserRight("write", "a\\"), new UserRight("admin", ""));
        UserStatus user = new UserStatus(
                "ann",
                true,
                rights,
                List.of(
                        new UserStatus.Secret("s1", TIME, TIME.plusSeconds(2), TIME.plusSeconds(1)),
                        new UserStatus.Secret("s2", TIME, null, null)),
                new UserStatus.Usage(TIME, List.of("b", "c")),
                List.of(new UserStatus.Client("::1", TIME)),
                0);
        assertThat(UserStatus.parse(user.toJson())).isEqualTo(user);
        assertThat(UserStatus.parseAll(UserStatus.toJson(List.of(user, user)))).containsExactly(user, user);
        assertThat(UserStatus.parse(user.toWhoamiJson()))
                .isEqualTo(new UserStatus("ann", false, rights, List.of(), null, null, 0));
        assertThat(UserJson.parse(user.settings().toJson().getBytes(UTF_8), user.name(), Set.of()))
                .isEqualTo(new UserJson(true, rights));
    }

    @Test
    void aSecretIsReadButNotPrinted() {
        NewSecret secret = new NewSecret("s1", "vrv_s1_text");
        assertThat(NewSecret.parse(secret.toJson())).isEqualTo(secret);
        assertThat(secret.toString()).doesNotContain("text");
    }

    @Test
    void theFieldsAndRightsOfANewerServerDoNoHarm() {
        UserStatus user = UserStatus.parse("""
                {"quota":{"a":[1.5,null,[{}],1e400,99999999999999999999]},"name":"ann","disabled":false,\
                "rights":[{"audit":true},{"watch":"a/"}],"secrets":[{"id":"s1","created":"2031-02-03T04:05:06Z","uses":3}]}
                """);
        assertThat(user.secrets()).containsExactly(new UserStatus.Secret("s1", TIME, null, null));
        assertThat(user.settings().toJson())
                .as("an edit sends unknown rights back")
                .isEqualTo("{\"disabled\":false,\"rights\":[{\"audit\":true},{\"watch\":\"a/\"}]}");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            ''                                       | it is not a JSON object
            []                                       | it is not a JSON object
            {"status":"ok"}                          | "node" is missing
            {"node":1}                               | "node" is not a string
            {"node":"a","term":1.5}                  | "term" is not a whole number
            {"node":"a","term":1,"members":{}}       | "members" is not an array
            {"node":"a","term":1,"members":["a"]}    | "members" is not an array of objects
            {"node":"a","term":1,"certificates":[{"id":"a","port":"http","expires":"soon"}]} | "expires" is not a time
            """)
    void anotherDocumentIsRejectedWithItsFault(String json, String fault) {
        assertThatThrownBy(() -> ClusterStatus.parse(json))
                .isInstanceOf(UnexpectedAnswerException.class)
                .hasMessageContaining(": " + fault + ". Check that the URL");
    }

    @Test
    void aTruncatedAnswerIsRejected() {
        String json = "{\"node\":\"a\",\"term\":1,\"more\":[[1,{\"a\":\"b\"}],null]}";
        for (int length = 1; length < json.length(); length++) {
            String part = json.substring(0, length);
            assertThatThrownBy(() -> ClusterStatus.parse(part)).as(part).isInstanceOf(JacksonException.class);
        }
    }

    @Test
    void shardsAreReadAsTheyWereWrittenAndHideTheirKeys() {
        ShownKey own = ShownKey.of("app/m");
        ShownKey foreign = ShownKey.of(new byte[] {'o', -1});
        List<ShardStatus.Replica> replicas = List.of(new ShardStatus.Replica("a", "failed", 9, 2, "no \"disk\""));
        ShardStatus status = new ShardStatus(
                3,
                List.of(
                        new ShardStatus.Shard(1, null, own, "a", 1L << 40, 5, 1L << 35, replicas, true),
                        new ShardStatus.Shard(2, own, foreign, null, 0, 0, List.of())),
                List.of(own, foreign),
                List.of(
                        new ShardJob(1, "split", "done", 1, 2, foreign, null, null, TIME, TIME, 0, 0, null),
                        new ShardJob(2, "move", "fetch", 1, null, null, "a", "d", TIME, null, 3, 4, "waits", "drain"),
                        new ShardJob(
                                3, "merge", "copy", 1, 3, own, null, null, TIME, null, 3, 4, null, "merge", "small",
                                2)),
                List.of(new ShardStatus.Node("a", true, 1, 64, 1L << 40, 1L << 41, "east", true, false, 7)),
                new ShardStatus.Balancer(
                        true,
                        1L << 34,
                        1L << 33,
                        600,
                        60,
                        2,
                        List.of(new ShardStatus.Obstacle("size", ShardStatus.Obstacle.NO_ROOM, 1, "a", "full"))),
                List.of(new ShardStatus.Retired(
                        new ShardStatus.Shard(4, foreign, null, "a", 1, 1, replicas), 5, "why")),
                List.of(
                        new ShardStatus.Gap(foreign, null, 2, null, 4),
                        new ShardStatus.Gap(null, foreign, null, 1, null)));

        assertThat(ShardStatus.parse(status.toJson())).isEqualTo(status);
        ShardStatus shown = status.shownIf(key -> key[0] == 'a');
        assertThat(ShardStatus.parse(shown.toJson())).isEqualTo(shown);
        assertThat(shown.toJson()).contains("app/m", "hidden").doesNotContain("key64", "prefix64");
    }

    @Test
    void aComparisonIsEqualOnlyIfAllItsShardsAre() {
        ReplicaComparison same = new ReplicaComparison(true, 7L, List.of(), List.of());
        ReplicaComparison other = new ReplicaComparison(
                false, 8L, List.of(), List.of(new ReplicaComparison.Difference("b", "00aa", "00bb")));
        List<ReplicaComparison.Shard> shards =
                List.of(new ReplicaComparison.Shard(1, same), new ReplicaComparison.Shard(2, other));

        assertThat(same.with(shards.subList(0, 1)).equal()).isTrue();
        assertThat(ReplicaComparison.NONE.with(shards.subList(0, 1)).equal()).isNull();
        for (ReplicaComparison root : List.of(same, ReplicaComparison.NONE)) {
            ReplicaComparison all = root.with(shards);
            assertThat(all.equal()).isFalse();
            assertThat(ReplicaComparison.parse(all.toJson())).isEqualTo(all);
            assertThat(all.withoutKeys().toJson()).doesNotContain("00aa");
        }
    }
}
