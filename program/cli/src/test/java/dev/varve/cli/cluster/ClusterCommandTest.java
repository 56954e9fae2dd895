package dev.varve.cli.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.FakeServer;
import dev.varve.cli.Shell;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class ClusterCommandTest {

    private static final String WHOLE = """
        {"cluster":"c1f","node":"n2","leader":"n1","term":4,"members":[
         {"id":"n1","http":"127.0.0.1:8080","role":"leader","voter":true,"reachable":true,"commitIndex":812,"appliedIndex":812,"lag":0,"trouble":null,"version":"0.2.0"},
         {"id":"n2","http":"127.0.0.1:8081","role":"follower","voter":true,"reachable":true,"commitIndex":812,"appliedIndex":800,"lag":12,"trouble":null}]}
        """;

    private final Shell shell = new Shell();

    @AutoClose
    private final FakeServer server = new FakeServer();

    @BeforeEach
    void prepare() {
        server.clusterPage = WHOLE;
    }

    private int run(String... arguments) {
        String[] all = new String[arguments.length + 3];
        all[0] = "cluster";
        System.arraycopy(arguments, 0, all, 1, arguments.length);
        all[arguments.length + 1] = "--url";
        all[arguments.length + 2] = server.url();
        return shell.run(all);
    }

    @Test
    void theStatusSaysWhoLeadsAndHowFarOthersAreBehind() {
        assertThat(run("status")).isZero();
        assertThat(shell.out()).isEqualTo("""
            cluster c1f, term 4, as n2 sees it
              n1           http://127.0.0.1:8080        applied 812, 0 behind; leader; varve 0.2.0
              n2           http://127.0.0.1:8081        applied 800, 12 behind; follower
            """);
    }

    @Test
    void theStatusFailsWhereANodeIsMissing() {
        server.clusterPage = WHOLE.replaceFirst(
                "\"reachable\":true,\"commitIndex\":812,\"appliedIndex\":800,\"lag\":12,\"trouble\":null",
                "\"reachable\":false,\"commitIndex\":812,\"appliedIndex\":800,\"lag\":12,\"trouble\":\"refused\"");
        assertThat(run("status")).isEqualTo(1);
        assertThat(shell.out()).contains("NOT REACHABLE: refused");
    }

    @Test
    void theStatusNamesTheLevelAndWhoLimitsIt() {
        server.clusterPage = WHOLE.replace("\"members\":", "\"level\":0,\"oldestVersion\":\"0.1.0\",\"members\":")
                .replace("\"lag\":12", "\"lag\":12,\"maxLevel\":0");
        assertThat(run("status")).isZero();
        assertThat(shell.out())
                .contains("follower; --max-level 0\n", "level 0: the oldest version that can open the data is 0.1.0");
    }

    @Test
    void theStatusFailsWhereACertificateHasExpired() {
        server.clusterPage = WHOLE.replace("\"members\":", """
            "certificates":[{"id":"n1","port":"http","expires":"2031-01-01T00:00:00Z","expired":false},
             {"id":"n2","port":"raft","expires":"2020-01-01T00:00:00Z","expired":true}],"members":""");
        assertThat(run("status")).isEqualTo(1);
        assertThat(shell.out())
                .contains("the certificate of n2 for other nodes (--raft-tls-cert) EXPIRED on 2020-01-01T00:00:00Z")
                .doesNotContain("2031");
    }

    @Test
    void aLearnerIsAMemberAsWell() {
        server.clusterPage = WHOLE.replaceFirst(
                "\"role\":\"follower\",\"voter\":true", "\"role\":\"follower\",\"voter\":false,\"learner\":true");
        assertThat(run("status")).isZero();
        assertThat(shell.out()).contains("follower, learner");
    }

    @Test
    void theStatusFailsWhereNobodyLeads() {
        server.clusterPage = WHOLE.replace("\"leader\":\"n1\"", "\"leader\":null");
        assertThat(run("status")).isEqualTo(1);
        assertThat(shell.out()).contains("there is no leader");
    }

    @Test
    void theStatusAsJsonIsTheAnswerOfTheServer() {
        assertThat(run("status", "-o", "json")).isZero();
        assertThat(shell.out().strip()).isEqualTo(WHOLE.strip());
    }

    @Test
    void aStoreThatIsServedAloneSaysSo() {
        server.clusterPage =
                "{\"cluster\":null,\"node\":\"node1\",\"leader\":\"node1\",\"term\":0,\"members\":[{\"id\":\"node1\",\"http\":\"h:1\",\"role\":"
                        + "\"leader\",\"voter\":true,\"reachable\":true,\"commitIndex\":0,\"appliedIndex\":7,\"lag\":0,\"trouble\":null}]}";
        assertThat(run("status")).isZero();
        assertThat(shell.out()).contains("single server node1");
    }

    @Test
    void changesAreSentAsTheServerWantsThem() {
        assertThat(run("add", "n 4")).isZero();
        assertThat(run("add", "n5", "--learner")).isZero();
        assertThat(run("promote", "n5")).isZero();
        assertThat(run("remove", "n1")).isZero();
        assertThat(run("transfer")).isZero();
        assertThat(run("transfer", "n2")).isZero();
        assertThat(server.changes)
                .containsExactly(
                        "POST /v1/cluster/members?id=n%204",
                        "POST /v1/cluster/members?id=n5&learner=true",
                        "POST /v1/cluster/members/n5/promote",
                        "DELETE /v1/cluster/members?id=n1",
                        "POST /v1/cluster/transfer-leadership",
                        "POST /v1/cluster/transfer-leadership?to=n2");
    }

    @Test
    void anAddedNodeIsAwaitedOrAMemberAlready() {
        server.clusterPage = WHOLE.replace("\"members\":[", """
            "awaited":[{"id":"n4","learner":true},{"id":"n5","learner":false}],"members":[
            {"id":"n3","role":"unknown","reachable":false,"commitIndex":0,"appliedIndex":0,"lag":0},
            {"id":"n5","role":"unknown","reachable":false,"commitIndex":0,"appliedIndex":0,"lag":0},""");

        assertThat(run("add", "n4", "--learner")).isZero();
        assertThat(shell.out()).startsWith("n4 is awaited as a learner.");
        assertThat(run("add", "n5")).isZero();
        assertThat(shell.out()).startsWith("n5 is awaited as a voter.");
        assertThat(run("add", "n2")).isZero();
        assertThat(shell.out()).isEqualTo("n2 is a member already.\n");
        assertThat(run("add", "n3")).isZero();
        assertThat(shell.out()).isEqualTo("n3 is a member already.\n");
        assertThat(run("status")).isEqualTo(1);
        assertThat(shell.out()).containsOnlyOnce("n5").containsPattern("n5 +- +AWAITED as a voter");
    }

    @Test
    void theStatusFailsWhileANodeIsAwaited() {
        server.clusterPage =
                WHOLE.replace("\"members\":", "\"awaited\":[{\"id\":\"n4\",\"learner\":true}],\"members\":");
        assertThat(run("status")).isEqualTo(1);
        assertThat(shell.out()).containsPattern("n4 +- +AWAITED as a learner");
    }

    @Test
    void aChangeThatIsRefusedFailsWithTheReason() {
        server.refusesChanges = true;
        assertThat(run("remove", "n9")).isEqualTo(1);
        assertThat(shell.err()).contains("Refused: invalid-argument.");
    }

    @Test
    void aChangeOfTheMembersIsAskedForUntilItsOutcomeIsKnown() {
        server.unknownChanges.set(2);
        assertThat(run("remove", "n1")).isZero();
        assertThat(server.changes).hasSize(3).containsOnly("DELETE /v1/cluster/members?id=n1");
        assertThat(shell.out()).contains("n1 was removed from the cluster.");

        server.unknownChanges.set(Integer.MAX_VALUE);
        assertThat(shell.runOutOfTime("cluster", "remove", "n1", "--url", server.url()))
                .isEqualTo(1);
        assertThat(shell.err()).contains("members", "varve cluster status").doesNotContain("key");
    }

    @Test
    void replicasThatHoldTheSameAreCompared() {
        server.digestsPage = """
            {"revision":812,"equal":true,"nodes":[{"id":"n1","digest":"0c3f","entries":7,"trouble":null},{"id":"n2","digest":"0c3f","entries":7,"trouble":null}],"differences":[]}
            """;
        assertThat(run("verify", "--timeout", "90s")).isZero();
        assertThat(server.changes).containsExactly("POST /v1/cluster/compare?timeout=90000ms");
        assertThat(shell.out()).isEqualTo("""
            as of revision 812
              n1           0c3f, 7 entries
              n2           0c3f, 7 entries
            """);
    }

    @Test
    void replicasThatDifferOrWereNotReadFail() {
        server.digestsPage = """
            {"revision":812,"equal":false,"nodes":[{"id":"n1","digest":"0c3f","entries":7,"trouble":null},{"id":"n2","digest":"0000","entries":0,"trouble":"it is down"}],
             "differences":[{"id":"n3","start":"00","end":"7f"}]}
            """;
        assertThat(run("verify")).isEqualTo(1);
        assertThat(shell.out()).contains("NOT READ: it is down", "DIFFERS  n3 from key 00 up to 7f");
    }
}
