package dev.varve.systemtests.steps;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.protocol.ShardJob;
import dev.varve.protocol.ShardStatus;
import dev.varve.sharding.catalogue.Job;
import dev.varve.systemtests.steps.Machine.Answer;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;

/** What a cluster does in several steps. {@link Layout} has the roles of the nodes. */
enum Procedure {
    ENABLING(0) {
        @Override
        void run(Trial trial) {
            job(trial, "enable?confirm=true");
        }
    },
    SPLIT(1) {
        @Override
        void run(Trial trial) {
            job(trial, "split?key=f");
        }
    },
    MERGE(0) {
        // The root and the target swap their leaders. That of the target then lacks the source, and pulls pages.
        @Override
        void prepare(Trial trial) {
            trial.cluster.until("a leads the target", () -> trial.cluster.handOver(1, "a"));
            trial.cluster.until("b leads the root", () -> trial.cluster.handOver(0, "b"));
            awaitSizes(trial);
        }

        @Override
        void run(Trial trial) {
            job(trial, MERGE_REQUEST);
        }

        @Override
        void check(Trial trial) {
            super.check(trial);
            deleteRetired(trial);
        }
    },
    CANCELLED_MERGE(1) {
        @Override
        void prepare(Trial trial) {
            awaitSizes(trial);
        }

        @Override
        void run(Trial trial) {
            job(trial, MERGE_REQUEST);
            cancel(trial);
        }

        // A cancellation may come too late. Otherwise the shards can still be merged.
        @Override
        void check(Trial trial) {
            merge(trial);
            trial.clients.checkTraces();
        }
    },
    DELETION_OF_RETIRED_SHARDS(0) {
        @Override
        void prepare(Trial trial) {
            awaitSizes(trial);
            merge(trial);
        }

        @Override
        void run(Trial trial) {
            var _ = trial.cluster.node("d").administer(SHORT_REST, "");
        }

        @Override
        boolean hasEnded(Cluster cluster) {
            return cluster.catalogue().retired().isEmpty() && cluster.isWhole();
        }

        @Override
        void check(Trial trial) {
            deleteRetired(trial);
        }
    },
    MOVE(1) {
        @Override
        void run(Trial trial) {
            job(trial, "move?shard=1&from=c&to=d");
        }
    },
    MOVE_OF_THE_LEADER(1) {
        @Override
        void run(Trial trial) {
            job(trial, "move?shard=1&from=b&to=d");
        }
    },
    CANCELLED_MOVE(1) {
        @Override
        void run(Trial trial) {
            job(trial, "move?shard=1&from=c&to=d");
            cancel(trial);
        }
    },
    REFILL(2, "c") {
        @Override
        void run(Trial trial) {
            trial.cluster.start(lost);
        }
    },
    DRAIN(2) {
        @Override
        void run(Trial trial) {
            Machine node = trial.cluster.node("d");
            // The balancer would wait ten minutes before it repeats a cancelled move.
            if (node.administer("POST /v1/shards/balancer?rest=5", "").isSuccess()) {
                var _ = node.administer("PUT /v1/shards/drained?id=c", "");
            }
        }
    },
    CHANGE_OF_VOTERS(0) {
        @Override
        void run(Trial trial) {
            var _ = trial.cluster.node("b").administer("POST /v1/cluster/members/d/promote", "");
        }
    },
    TRANSFER_OF_THE_ROOT(0) {
        @Override
        void run(Trial trial) {
            var _ = trial.cluster.node("d").administer("POST /v1/cluster/transfer-leadership?to=b", "");
        }
    },
    TRANSFER_OF_A_SHARD(1) {
        @Override
        void run(Trial trial) {
            var _ = trial.cluster.handOver(1, "a");
        }
    },
    SPANNING_WRITE(1) {
        @Override
        void run(Trial trial) {
            var _ = trial.clients.write("d", Clients.PAIR);
        }
    },
    SPANNING_READ_OF_KEYS(2) {
        @Override
        void run(Trial trial) {
            trial.clients.multiGet("a");
        }
    },
    SPANNING_READ_OF_A_RANGE(2) {
        @Override
        void run(Trial trial) {
            trial.clients.list("a");
        }
    },
    CHANGE_OF_USERS(0) {
        @Override
        void run(Trial trial) {
            Answer removal = trial.cluster.node("b").administer("DELETE /v1/users/app", "");
            if (removal.isSuccess() && trial.cluster.wiped().size() < 2) { // A recovery may bring the user back.
                checkRemoved(trial);
            }
        }

        @Override
        void check(Trial trial) {
            trial.cluster.until("the user is removed", () -> {
                int status = trial.cluster
                        .node("b")
                        .administer("DELETE /v1/users/app", "")
                        .status();
                return status == 204 || status == 404;
            });
            checkRemoved(trial);
        }

        private void checkRemoved(Trial trial) {
            for (String line : List.of("GET /v1/key?key=t/key", "PUT /v1/key?key=user", "PUT /v1/key?key=app")) {
                for (Machine node : trial.cluster.running()) {
                    assertThat(node.call(line + "&timeout=1s", trial.layout.secret(), ""))
                            .as("%s of the removed user through %s", line, node.name)
                            .matches(answer -> !answer.isSuccess());
                }
            }
        }
    },
    BACKUP(1) {
        @Override
        void run(Trial trial) {
            trial.backups.create();
        }

        @Override
        void check(Trial trial) {
            trial.backups.check();
        }
    },
    RECOVERY_OF_A_SHARD(2, "b", "d") {
        @Override
        void run(Trial trial) {
            recover(trial, "a", 2);
        }
    },
    RECOVERY_OF_THE_ROOT(0, "a", "b") {
        @Override
        void run(Trial trial) {
            recover(trial, "c", 0);
        }
    },
    RESTORE_OF_A_SHARD(2) {
        // The nodes keep their other replicas, since the root needs a leader.
        @Override
        void prepare(Trial trial) {
            trial.cluster.until("a backup is made", () -> {
                trial.backups.create();
                return trial.backups.exist();
            });
            trial.cluster.loseShard(group, Layout.VOTERS.get(group));
            trial.cluster.until("the shard is staged", () -> trial.backups.stage(group, trial.cluster.node("a")));
        }

        @Override
        void run(Trial trial) {
            var _ = trial.cluster.node("d").administer("POST /v1/shards/restore?confirm=true&from=a&shard=2", "");
        }

        @Override
        boolean beginsWithLoss() {
            return true;
        }

        @Override
        void resume(Trial trial) {
            trial.remedies.recoverShard(group);
        }
    };

    private static final String MERGE_REQUEST = "merge?shard=1&with=2";
    private static final Duration MEASUREMENT = Duration.ofSeconds(10);
    private static final String SHORT_REST = "POST /v1/shards/balancer?rest=1";

    /** The group whose leader matters most. */
    final int group;

    /** The nodes that have lost their disks before the procedure begins. */
    @SuppressWarnings("ImmutableEnumChecker") // Set.of
    final Set<String> lost;

    Procedure(int group, String... lost) {
        this.group = group;
        this.lost = Set.of(lost);
    }

    /** Brings a whole cluster into the state in which the procedure begins. */
    void prepare(Trial trial) {}

    /** Asks for the procedure, once. That may fail, and the procedure may go on afterwards. */
    abstract void run(Trial trial);

    /** Returns whether the cluster has nothing left to do for the request. */
    boolean hasEnded(Cluster cluster) {
        return lost.size() > 1 || cluster.isWhole();
    }

    /** Returns whether replicas are missing before the disturbance. The other nodes need not serve all keys then. */
    boolean beginsWithLoss() {
        return !lost.isEmpty();
    }

    /** Repeats a request without which the cluster cannot become whole. All nodes have been started. */
    void resume(Trial trial) {}

    /** Checks the result when the cluster is whole again. An accepted job must be done, or have had a reason. */
    void check(Trial trial) {
        Job job = trial.cluster.catalogue().job(trial.job);
        if (trial.job != 0 && this != CANCELLED_MOVE && !trial.mayCancelJobs) {
            assertThat(job).as("the job").isNotNull().extracting(Job::step).isEqualTo(Job.Step.DONE);
        }
    }

    static void job(Trial trial, String request) {
        Answer answer = trial.cluster.node("d").administer("POST /v1/shards/" + request, "");
        trial.job = answer.isSuccess() ? ShardJob.parse(answer.body()).number() : 0;
    }

    static void cancel(Trial trial) {
        var _ = trial.cluster.node("d").administer("POST /v1/shards/cancel?job=" + trial.job, "");
    }

    /** Waits until shard 1 is measured as the larger one. It is then the target, as the names of the steps expect. */
    static void awaitSizes(Trial trial) {
        var _ = Cluster.holdsWithin(MEASUREMENT, () -> {
            List<Long> sizes = ShardStatus.parse(trial.cluster.administer("d", "GET /v1/shards", "")).shards().stream()
                    .map(ShardStatus.Shard::dataBytes)
                    .filter(Objects::nonNull)
                    .toList();
            return sizes.size() == 2 && sizes.getFirst() > sizes.getLast();
        });
    }

    /** Merges the two shards, unless that has happened. */
    static void merge(Trial trial) {
        trial.cluster.until("the shards are merged", () -> {
            boolean isWhole = trial.cluster.isWhole();
            boolean isMerged = trial.cluster.catalogue().listed().size() == 1;
            if (isWhole && !isMerged) {
                var _ = trial.cluster.node("d").administer("POST /v1/shards/" + MERGE_REQUEST, "");
            }
            return isWhole && isMerged && trial.cluster.isWhole();
        });
    }

    /** Waits until no node has a replica of a retired shard. The keys must not depend on these. */
    static void deleteRetired(Trial trial) {
        trial.cluster.administer("a", SHORT_REST, "");
        trial.cluster.until("the retired shards are deleted", () -> DELETION_OF_RETIRED_SHARDS.hasEnded(trial.cluster));
        trial.clients.checkTraces();
    }

    static void recover(Trial trial, String node, int group) {
        var _ = trial.cluster.node(node).administer("POST /v1/shards/recover?confirm=true&from=c&shard=" + group, "");
    }

    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT).replace('_', ' ');
    }
}
