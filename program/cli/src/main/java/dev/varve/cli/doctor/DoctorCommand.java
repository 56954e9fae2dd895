package dev.varve.cli.doctor;

import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.Console;
import dev.varve.cli.OutputOptions;
import dev.varve.protocol.FindingsReport;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** Shows what is wrong with a server, its machine and its cluster. */
@Command(
        name = "doctor",
        description = {
            "Shows what is wrong with a server, its machine and its cluster, and how to fix it.",
            "It checks disks, limits, clocks, certificates, members, open ports, backups and known damage. It changes"
                    + " nothing, and needs the right monitor.",
            "With --data or --config it checks this machine for a server that does not run. It then asks a server"
                    + " only if --url is given, too.",
            "Exit code 1: something needs action."
        })
public final class DoctorCommand implements Callable<Integer> {

    private final Console console;

    @Mixin
    private ConnectionOptions connection = new ConnectionOptions();

    @Mixin
    private OutputOptions output = new OutputOptions();

    @Option(
            names = {"-d", "--data"},
            paramLabel = "DIR",
            description = "Check this machine for a server with this directory. It need not exist yet.")
    private @Nullable Path data;

    @Option(
            names = {"-c", "--config"},
            paramLabel = "FILE",
            description = "Check this machine for a server with the options of this YAML file.")
    private @Nullable Path config;

    @Spec
    private CommandSpec spec = CommandSpec.create();

    public DoctorCommand(Console console) {
        this.console = console;
    }

    @Override
    public Integer call() throws IOException {
        return ReportText.print(console, check(), output.format());
    }

    private FindingsReport check() {
        boolean namesMachine = data != null || config != null;
        if (namesMachine && !spec.commandLine().getParseResult().hasMatchedOption("--url")) {
            return ThisMachine.check(console, data, config);
        }
        FindingsReport asked = RunningServer.check(connection);
        boolean stoppedHere = !connection.namesServers()
                && asked.findings().stream().anyMatch(finding -> finding.id().equals(RunningServer.UNREACHABLE));
        if (!namesMachine && !stoppedHere) {
            return asked;
        }
        FindingsReport here = ThisMachine.check(console, data, config);
        return new FindingsReport(
                Stream.concat(asked.findings().stream(), here.findings().stream())
                        .distinct()
                        .toList(),
                Stream.concat(asked.nodes().stream(), here.nodes().stream()).toList(),
                asked.missing());
    }
}
