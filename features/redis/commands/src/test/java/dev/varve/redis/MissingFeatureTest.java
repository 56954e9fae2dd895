package dev.varve.redis;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class MissingFeatureTest {

    private static final String SINCE_8_10 = """
            LMOVEM BLMOVEM SUNIONCARD SDIFFCARD HIMPORT BACKUP ZMOVE BZMOVE ZMOVEMEMBER BITRANGEINTARRAY BLESS SADDEX
            SEXPIRE SPEXPIRE SEXPIREAT SPEXPIREAT SEXPIRETIME SPEXPIRETIME STTL SPTTL SPERSIST""";

    @Test
    void theCommandsOfRedis810And812AreNamedAsLeftOut() {
        assertThat(SINCE_8_10.split("\\s", -1)).allMatch(name -> MissingFeature.of(name) != null);
    }

    @Test
    void noCommandOfVarveIsCalledMissing() {
        assertThat(RedisCommands.all()).isNotEmpty().allMatch(command -> MissingFeature.of(command.name()) == null);
    }
}
