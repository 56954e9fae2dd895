package dev.varve.replication.group;

import dev.varve.sequencer.Command;
import dev.varve.sequencer.Outcome;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The only way from the calls that forward a command back to that command. A call to a silent leader can outlast the
 * command, whose values and results are then charged to nobody. So the link is cut when the command ends. Thread-safe.
 */
final class CallLink implements CommandRouter.Arrival {

    private volatile @Nullable RoutedCommand routed;

    /** @param routed has its final name */
    CallLink(RoutedCommand routed) {
        this.routed = routed;
    }

    void cut() {
        routed = null;
    }

    @Override
    public @Nullable Command command() {
        RoutedCommand awaited = routed;
        return awaited == null ? null : awaited.command;
    }

    @Override
    public void answered(Outcome answer) {
        tell(awaited -> awaited.answered(answer));
    }

    @Override
    public void lost(boolean unsent, String why) {
        tell(awaited -> awaited.lost(unsent, why));
    }

    @Override
    public void busy(String why) {
        tell(awaited -> awaited.busy(why));
    }

    @Override
    public boolean advances() {
        RoutedCommand awaited = routed;
        return awaited != null && awaited.advances();
    }

    /** See {@link RoutedCommand#advanced}. */
    void advanced(long nanos) {
        tell(awaited -> awaited.advanced(nanos));
    }

    private void tell(Consumer<RoutedCommand> callback) {
        RoutedCommand awaited = routed;
        if (awaited != null) {
            callback.accept(awaited);
        }
    }
}
