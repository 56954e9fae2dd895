package dev.varve.cli.transfer;

import dev.varve.cli.ExitCode;
import dev.varve.testkit.Seeds;
import dev.varve.transfer.redis.RedisAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A move of sorted sets whose members have equal scores, and the same first 256 bytes. */
@Tag("proof")
class TiedMembersTest extends FollowFixture {

    private static final String HEAD = "h".repeat(256);

    private final Random random = new Random(Seeds.first());

    @Test
    void commandsSelectTheSameMembersAsInRedis() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY);
        Import moving = new Import(as("", redis), "--prefix", "p:").following();
        List<String> commands = new ArrayList<>();
        for (int i = 0; i < 250; i++) {
            String key = "set" + i;
            boolean isByName = random.nextInt(4) == 0;
            StringBuilder add = new StringBuilder("ZADD " + key);
            for (int left = 1 + random.nextInt(i % 10 == 0 ? 200 : 16); left > 0; left--) {
                add.append(" " + (isByName ? 0 : random.nextInt(2)) + " " + member());
            }
            commands.addAll(List.of(add.toString(), "EXPIRE " + key + " 9000", selection(key, isByName)));
        }
        send(redis, commands.toArray(String[]::new));
        moving.finish();
        run(ExitCode.OK, "import", as("", redis), "--prefix", "p:", "--verify", "--tolerance", "5m");
    }

    private String member() {
        return pick("a", HEAD, HEAD + "é", HEAD, HEAD, "i" + HEAD)
                + (random.nextInt(9) == 0 ? "" : random.nextInt(999));
    }

    private String selection(String key, boolean isByName) {
        String ranks = random.nextInt(-9, 6) + " " + random.nextInt(-6, 12);
        String store = "ZRANGESTORE " + pick(key, "from-" + key) + " " + key + " ";
        String limit = " LIMIT " + random.nextInt(-1, 5) + " " + random.nextInt(-1, 6);
        String low = pick("-", "[" + member(), "(" + member());
        return isByName
                ? store + pick(low + " + BYLEX", "+ " + low + " bylex REV", "- " + low + " BYLEX") + pick("", limit)
                : pick(
                        "ZPOPMIN " + key,
                        "zpopmax " + key + " " + random.nextInt(1, 40),
                        "ZMPOP 1 " + key + " MIN COUNT " + random.nextInt(1, 9),
                        "BZPOPMAX " + key + " 1",
                        "ZREMRANGEBYRANK " + key + " " + ranks,
                        store + ranks + pick("", " REV"),
                        store + pick("0 1 BYSCORE", "(0 1 BYSCORE", "(1 -inf BYSCORE rev", "1 0 REV BYSCORE") + limit);
    }

    private String pick(String... choices) {
        return choices[random.nextInt(choices.length)];
    }

    @Test
    void aPopAndASortAmongManyTiedMembersAreFollowed() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY);
        eval(redis, "for i = 1, 1001 do redis.call('ZADD', 'due', 1, string.rep('h', 256) .. i) end");
        Import moving = new Import(as("", redis)).following();
        send(redis, "ZPOPMIN due", "ZPOPMAX due", "SORT due BY nosort STORE list");
        moving.finish();

        run(ExitCode.OK, "import", as("", redis), "--verify");
    }
}
