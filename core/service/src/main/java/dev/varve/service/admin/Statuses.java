package dev.varve.service.admin;

import dev.varve.protocol.ClusterStatus;
import dev.varve.protocol.DamageReport;
import dev.varve.protocol.ReplicaComparison;
import dev.varve.protocol.UserRight;
import dev.varve.protocol.UserStatus;
import dev.varve.replication.members.ClusterView;
import dev.varve.replication.repair.ReplicaDigests;
import dev.varve.sequencer.users.Right;
import dev.varve.sequencer.users.Secret;
import dev.varve.sequencer.users.SecretUses;
import dev.varve.sequencer.users.User;
import dev.varve.storage.ScrubStatus;
import dev.varve.storage.Store;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.FileName;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Maps the state of a node to the records that its clients get. */
public final class Statuses {

    private Statuses() {}

    static ClusterStatus of(ClusterView view, boolean sharded) {
        List<ClusterStatus.Certificate> certificates = view.members().stream()
                .flatMap(member -> member.certificates().stream()
                        .map(each -> new ClusterStatus.Certificate(
                                member.name(), each.port(), each.expires(), each.expired())))
                .toList();
        return new ClusterStatus(
                view.cluster(),
                view.node(),
                view.leader(),
                view.term(),
                view.level(),
                ClusterLevel.oldestVersion(view.level()),
                view.members().stream().map(Statuses::of).toList(),
                certificates,
                sharded,
                view.awaited().stream()
                        .map(each -> new ClusterStatus.Awaited(each.name(), each.learner()))
                        .toList());
    }

    private static ClusterStatus.Member of(ClusterView.MemberView member) {
        return new ClusterStatus.Member(
                member.name(),
                member.http(),
                member.role(),
                member.voter(),
                member.learner(),
                member.reachable(),
                member.commitIndex(),
                member.appliedIndex(),
                member.lag(),
                member.trouble().isEmpty() ? null : member.trouble(),
                member.build().isEmpty() ? null : member.build(),
                member.maxLevel());
    }

    /** Sums up the stores of a node. A file of a shard is named by its path in the node's directory. */
    static DamageReport damage(List<Store> stores) {
        List<ScrubStatus> scrubs = new ArrayList<>();
        List<DamageReport.Place> places = new ArrayList<>();
        for (Store store : stores) {
            int shard = store.state().shard();
            String directory = shard == 0 ? "" : FileName.SHARDS + "/" + shard + "/";
            scrubs.add(store.scrubStatus());
            for (ScrubStatus.Damage damage : scrubs.getLast().damages()) {
                places.add(new DamageReport.Place(directory + damage.file(), damage.offset(), damage.reason()));
            }
        }
        return new DamageReport(
                scrubs.stream().anyMatch(ScrubStatus::running),
                scrubs.stream().mapToLong(ScrubStatus::passes).sum(),
                scrubs.stream().mapToLong(ScrubStatus::files).sum(),
                scrubs.stream().mapToLong(ScrubStatus::bytes).sum(),
                scrubs.stream().mapToLong(ScrubStatus::found).sum(),
                scrubs.stream().mapToLong(ScrubStatus::repaired).sum(),
                places);
    }

    public static ReplicaComparison of(ReplicaDigests digests) {
        HexFormat hex = HexFormat.of();
        return new ReplicaComparison(
                digests.equal(),
                digests.revision(),
                digests.nodes().stream()
                        .map(each -> new ReplicaComparison.Replica(
                                each.node(), each.entries(), hex.toHexDigits(each.digest()), each.trouble()))
                        .toList(),
                digests.differences().stream()
                        .map(each -> new ReplicaComparison.Difference(
                                each.node(), hex.formatHex(each.start()), hex.formatHex(each.end())))
                        .toList());
    }

    static UserStatus of(User user) {
        List<UserStatus.Secret> secrets = user.secrets().stream()
                .map(each -> new UserStatus.Secret(
                        Secret.text(each.id()),
                        time(each.createdMicros()),
                        each.expiresMicros() == 0 ? null : time(each.expiresMicros()),
                        null))
                .toList();
        List<UserRight> rights = user.rights().stream().map(Statuses::of).toList();
        return new UserStatus(user.name(), user.disabled(), rights, secrets, null, null, user.revision());
    }

    /** Adds the last uses of a user's secrets. */
    static UserStatus withUses(UserStatus user, SecretUses.Report uses) {
        List<UserStatus.Secret> secrets = user.secrets().stream()
                .map(each -> new UserStatus.Secret(each.id(), each.created(), each.expires(), lastUse(each, uses)))
                .toList();
        UserStatus.Usage usage = new UserStatus.Usage(
                time(uses.sinceMicros()), uses.silent().stream().sorted().toList());
        return new UserStatus(user.name(), user.disabled(), user.rights(), secrets, usage, null, user.revision());
    }

    private static @Nullable Instant lastUse(UserStatus.Secret secret, SecretUses.Report uses) {
        Long micros = uses.lastMicros().get(Secret.idOf(secret.id()));
        return micros == null ? null : time(micros);
    }

    private static UserRight of(Right right) {
        return new UserRight(
                right.kind().name().toLowerCase(Locale.ROOT), new String(right.prefix(), StandardCharsets.UTF_8));
    }

    /** The reverse mapping, for the rights that a client has sent. */
    static Right right(UserRight right) {
        return new Right(
                Right.Kind.valueOf(right.name().toUpperCase(Locale.ROOT)),
                right.prefix().getBytes(StandardCharsets.UTF_8));
    }

    /** Clients see whole seconds. */
    private static Instant time(long micros) {
        return Instant.ofEpochSecond(TimeUnit.MICROSECONDS.toSeconds(micros));
    }
}
