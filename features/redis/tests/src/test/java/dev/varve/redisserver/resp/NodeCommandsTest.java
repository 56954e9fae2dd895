package dev.varve.redisserver.resp;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

/** The commands for users, saving and diagnostics. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class NodeCommandsTest extends WaitingFixture {

    @Test
    void aclDescribesUsersWithoutTheirSecrets() throws Exception {
        RedisSocket ann = connectAs("ann", "{'read':'a b*'},{'write':'own/'},{'monitor':true}");

        assertThat(call(other, "ACL USERS")).contains(" ann ", " default").doesNotContain("anonymous");
        assertThat(call(other, "ACL LIST"))
                .contains("user default on nopass ~* &* +@all")
                .contains("user ann on %R~a\\x20b\\** ~own/* &a\\x20b\\** &own/* +@all -@admin +lastsave");
        assertThat(call(other, "ACL GETUSER default"))
                .isEqualTo("*12 flags *2 on nopass passwords *0 commands +@all keys ~* channels &* selectors *0");
        assertThat(call(other, "ACL GETUSER nobody")).isEqualTo("$-1");
        assertThat(call(other, "ACL SETUSER bob on")).startsWith("-ERR").contains("varve user");
        assertThat(call(ann, "ACL WHOAMI")).isEqualTo("ann");
        for (String line : List.of("ACL USERS", "ACL LIST", "ACL GETUSER ann", "SAVE", "LATENCY RESET")) {
            assertThat(call(ann, line)).startsWith("-NOPERM");
        }
    }

    @Test
    void aLongReplyIsSentAloneAndRefusedInATransaction() throws Exception {
        String prefix = "p".repeat(1000);
        grant(
                "many",
                IntStream.range(0, 50)
                        .mapToObj(i -> "{'read':'" + prefix + i + "'}")
                        .collect(Collectors.joining(",")));

        assertThat(call(other, "ACL GETUSER many")).contains(prefix + "49*");
        call(other, "MULTI");
        call(other, "ACL GETUSER many");
        call(other, "ACL WHOAMI");
        assertThat(call(other, "EXEC")).contains("Send the command alone").endsWith("default");
        http("DELETE", "/v1/users/many", "");
    }

    @Test
    void commandsAreListedByCategoryAndPattern() throws Exception {
        assertThat(call(other, "ACL CAT")).startsWith("*21 keyspace read");
        assertThat(call(other, "ACL CAT Hash"))
                .contains(" hget ")
                .doesNotContain(" get ")
                .isEqualTo(call(other, "COMMAND LIST FILTERBY ACLCAT hash"));
        assertThat(call(other, "ACL CAT none")).isEqualTo("-ERR Unknown category 'none'");
        assertThat(call(other, "COMMAND LIST")).contains(" get ", " config|get ");
        assertThat(call(other, "COMMAND LIST FILTERBY PATTERN CLIENT|k*")).isEqualTo("*1 client|kill");
        assertThat(call(other, "COMMAND LIST FILTERBY PATTERN " + "*".repeat(129)))
                .contains("the limit is 128");
        assertThat(call(other, "COMMAND LIST FILTERBY MODULE any")).isEqualTo("*0");
        assertThat(call(other, "COMMAND LIST FILTERBY x y")).isEqualTo("-ERR syntax error");
        assertThat(call(other, "COMMAND GETKEYSANDFLAGS SUNIONSTORE a b"))
                .isEqualTo("*2 *2 a *3 +RW +access +update *2 b *2 +RO +access");
    }

    @Test
    void savingSucceedsAndChangesLastsave() throws Exception {
        String before = call(other, "LASTSAVE");

        assertThat(call(other, "BGSAVE SCHEDULE")).isEqualTo("+Background saving started");
        assertThat(call(other, "LASTSAVE")).isNotEqualTo(before);
        assertThat(call(other, "BGSAVE now")).isEqualTo("-ERR syntax error");
        assertThat(call(other, "SAVE")).isEqualTo("+OK");
        assertThat(call(other, "BGREWRITEAOF")).startsWith("+Background");
        assertThat(call(other, "WAITAOF 1 0 0")).isEqualTo("*2 :1 :0");
        assertThat(call(other, "WAITAOF 2 0 0")).startsWith("-ERR value is out of range");
        assertThat(call(other, "WAITAOF 1 0 -1")).isEqualTo("-ERR timeout is negative");
    }

    @Test
    void latencyShowsTheSlowRequests() throws Exception {
        call(other, "CONFIG SET slowlog-log-slower-than 0");
        call(other, "SET k v");
        call(other, "CONFIG SET slowlog-log-slower-than -1");

        assertThat(call(other, "LATENCY LATEST")).matches("\\*1 \\*4 command :\\d{10} :\\d+ :\\d+");
        assertThat(call(other, "LATENCY HISTORY command")).matches("\\*\\d+( \\*2 :\\d{10} :\\d+)+");
        assertThat(call(other, "LATENCY HISTORY fork")).isEqualTo("*0");
        assertThat(call(other, "LATENCY RESET fork")).isEqualTo(":0");
        assertThat(call(other, "LATENCY RESET")).isEqualTo(":1");
        assertThat(call(other, "LATENCY LATEST")).isEqualTo("*0");
    }

    @Test
    void theFiguresOfMemoryNeedTheRightToMonitor() throws Exception {
        RedisSocket reader = connectAs("reader", "{'read':''}");

        assertThat(call(other, "MEMORY STATS")).matches("\\*8 peak.allocated :[1-9]\\d+ total.allocated :[1-9].*");
        assertThat(call(reader, "MEMORY STATS")).startsWith("-NOPERM");
        assertThat(call(reader, "LATENCY LATEST")).startsWith("-NOPERM");
        assertThat(call(reader, "MEMORY USAGE none")).isEqualTo("$-1");
    }
}
