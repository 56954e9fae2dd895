package dev.varve.replication.raft;

import com.alipay.sofa.jraft.util.SPI;
import com.alipay.sofa.jraft.util.timer.DefaultRaftTimerFactory;
import com.alipay.sofa.jraft.util.timer.DefaultTimer;
import com.alipay.sofa.jraft.util.timer.Timer;

/**
 * Gives each timer of a node a thread of its own. JRaft finds this factory as a service ({@code META-INF/services}).
 *
 * <p>A node that stands for election waits on its timer's thread until the end of its log is durable. While the disk is
 * full, that takes forever. The timers that JRaft shares between all nodes of a process have as many threads as there
 * are processors, and a closed node does not end its wait. So after a few restarts in the same process, no node there
 * could stand for election any more. A timer of its own ends with the node, and interrupts the wait.
 */
@SPI(name = "varve", priority = 10)
public final class NodeTimers extends DefaultRaftTimerFactory {

    /** Called by JRaft. */
    public NodeTimers() {}

    /** Unlike JRaft's own timers, this one does not wake up each millisecond. */
    @Override
    public Timer createTimer(String name) {
        return new DefaultTimer(1, name);
    }
}
