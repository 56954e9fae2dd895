package dev.varve.service.admin;

import dev.varve.commands.users.Secret;
import dev.varve.commands.users.SecretUses;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * When the secrets of a user were last used, on any node.
 *
 * @param lastUsed the last use of each secret that was used, by id
 * @param since the last start of a node. Earlier uses may be forgotten
 * @param silent the nodes whose uses are missing, because they did not answer or run an older version
 */
public record SecretUsage(Map<String, Instant> lastUsed, Instant since, List<String> silent) {

    static SecretUsage of(SecretUses.Report report) {
        return new SecretUsage(
                report.lastMicros().entrySet().stream()
                        .collect(Collectors.toMap(
                                use -> Secret.text(use.getKey()),
                                use -> UserStatus.SecretStatus.instant(use.getValue()))),
                UserStatus.SecretStatus.instant(report.sinceMicros()),
                report.silent().stream().sorted().toList());
    }
}
