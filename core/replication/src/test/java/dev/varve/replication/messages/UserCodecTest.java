package dev.varve.replication.messages;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.Sender;
import dev.varve.sequencer.users.SettingChange;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class UserCodecTest {

    @ParameterizedTest
    @EnumSource
    void theGuardOfAChangeReachesTheLeader(SettingChange.Guard guard) {
        for (SettingChange change : List.of(
                new SettingChange.Put("ann", true, List.of(), SettingChange.Put.ALWAYS, guard),
                new SettingChange.Remove("ann", guard),
                new SettingChange.RemoveSecret("ann", 7, guard))) {
            UserCodec.Forwarded forwarded = new UserCodec.Forwarded(new Sender("root", 2, 3), change);
            assertThat(UserCodec.decode(UserCodec.encode(forwarded))).isEqualTo(forwarded);
        }
    }
}
