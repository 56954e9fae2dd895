package dev.varve.replication.messages;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.commands.Sender;
import dev.varve.commands.users.UserChange;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class UserCodecTest {

    @ParameterizedTest
    @EnumSource
    void theGuardOfAChangeReachesTheLeader(UserChange.Guard guard) {
        for (UserChange change : List.of(
                new UserChange.Put("ann", true, List.of(), UserChange.Put.ALWAYS, guard),
                new UserChange.Remove("ann", guard),
                new UserChange.RemoveSecret("ann", 7, guard))) {
            UserCodec.Forwarded forwarded = new UserCodec.Forwarded(new Sender("root", 2, 3), change);
            assertThat(UserCodec.decode(UserCodec.encode(forwarded))).isEqualTo(forwarded);
        }
    }
}
