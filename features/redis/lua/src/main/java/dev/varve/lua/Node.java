package dev.varve.lua;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A node of a function's tree. Nodes are immutable; all state of a run is in its {@link Frame}s. */
abstract class Node {

    /** Running so many nodes is one step. */
    private static final int STEP_NODES = 16;

    final int line;

    /** The number of levels below this node. It bounds the depth of Java's stack while the node runs. */
    final int height;

    /** The number of nodes in this tree. It bounds the work of running it once, apart from loops and calls. */
    private final int size;

    Node(int line, Node... children) {
        int highest = 0;
        int sum = 1;
        for (Node child : children) {
            highest = Math.max(highest, child.height + 1);
            sum += child.size;
        }
        this.line = line;
        this.height = highest;
        this.size = sum;
    }

    /** Returns some children and some more as one array. */
    static Node[] join(Node[] first, Node... second) {
        List<Node> all = new ArrayList<>(Arrays.asList(first));
        all.addAll(Arrays.asList(second));
        return all.toArray(Node[]::new);
    }

    final int steps() {
        return 1 + size / STEP_NODES;
    }

    /** Returns the name of the function that this node calls, or null. */
    @Nullable
    Name callee() {
        return null;
    }
}
