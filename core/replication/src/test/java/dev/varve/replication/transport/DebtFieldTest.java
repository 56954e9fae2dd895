package dev.varve.replication.transport;

import static org.assertj.core.api.Assertions.assertThat;

import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesResponse;
import java.util.HexFormat;
import org.junit.jupiter.api.Test;

class DebtFieldTest {

    /** A success in term 3 with the last index 9, as version 0.6.0 sends it. */
    private static final String RELEASED = "080310011809";

    private static AppendEntriesResponse parse(String hex) throws Exception {
        return AppendEntriesResponse.parseFrom(HexFormat.of().parseHex(hex));
    }

    private static String withDebt(double debt) throws Exception {
        return HexFormat.of().formatHex(DebtField.add(parse(RELEASED), debt).toByteArray());
    }

    @Test
    void aDebtFollowsTheFieldsOfJRaft() throws Exception {
        assertThat(withDebt(0.25)).isEqualTo(RELEASED + "a006fa01");
        assertThat(DebtField.of(parse(withDebt(0.25)))).isEqualTo(0.25);
    }

    @Test
    void withoutDebtTheReplyIsThatOfTheLastRelease() throws Exception {
        assertThat(withDebt(0)).isEqualTo(RELEASED);
        assertThat(DebtField.of(parse(RELEASED))).isZero();
    }

    @Test
    void noDebtExceedsOne() throws Exception {
        assertThat(withDebt(2.5)).isEqualTo(withDebt(1));
        assertThat(DebtField.of(parse(RELEASED + "a006ff7f"))).isEqualTo(1);
    }
}
