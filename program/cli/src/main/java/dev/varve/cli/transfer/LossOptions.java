package dev.varve.cli.transfer;

import dev.varve.cli.Console;
import dev.varve.cli.Printable;
import dev.varve.transfer.importer.Loss;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** What an import or export may leave out, and still succeed. */
final class LossOptions {

    @Option(
            names = "--leave-out",
            paramLabel = "WHAT",
            split = ",",
            description = "Exit with 0 although these are missing in the target: ${COMPLETION-CANDIDATES}. The"
                    + " command names them in any case.")
    private Set<Loss.Kind> kinds = EnumSet.noneOf(Loss.Kind.class);

    @Spec(Spec.Target.MIXEE)
    private CommandSpec command = CommandSpec.create();

    /** An address that names a database allows to leave out the others. Writes include those to a lost replica. */
    Set<Loss.Kind> allowed() {
        Set<Loss.Kind> allowed = EnumSet.noneOf(Loss.Kind.class);
        allowed.addAll(kinds);
        if (kinds.contains(Loss.Kind.WRITES)) {
            allowed.add(Loss.Kind.REPLICAS);
        }
        if (command.positionalParameters().getFirst().originalStringValues().stream()
                .anyMatch(source -> source.matches(".*[^/]/[0-9]+"))) {
            allowed.add(Loss.Kind.DATABASES);
        }
        return allowed;
    }

    /** Names each loss, and returns whether all are allowed. */
    boolean report(Console console, List<Loss> losses) {
        Set<Loss.Kind> allowed = allowed();
        for (Loss loss : losses) {
            if (!allowed.contains(loss.kind())) {
                console.say(Printable.line(loss.refusal()));
            } else if (kinds.contains(loss.kind()) || loss.kind() != Loss.Kind.DATABASES) {
                console.say(Printable.line(loss.message()));
            }
        }
        return losses.stream().map(Loss::kind).allMatch(allowed::contains);
    }
}
