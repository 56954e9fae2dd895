package dev.varve.cli.doctor;

import dev.varve.cli.Console;
import dev.varve.cli.ErrorMessage;
import dev.varve.cli.Usage;
import dev.varve.cli.server.PlannedServer;
import dev.varve.insight.findings.Checkup;
import dev.varve.protocol.Finding;
import dev.varve.protocol.FindingsReport;
import dev.varve.storage.io.Environment;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Checks this machine, and the settings and files of a server that does not run. */
final class ThisMachine {

    private ThisMachine() {}

    /** Takes the other settings from the environment, as the server does. */
    static FindingsReport check(Console console, @Nullable Path data, @Nullable Path config) {
        List<String> arguments = new ArrayList<>();
        if (data != null) {
            arguments.add("--data=" + data);
        }
        if (config != null) {
            arguments.add("--config=" + config);
        }
        try {
            return check(PlannedServer.of(console, arguments));
        } catch (Usage e) { // Also for a certificate whose file cannot be read.
            return new FindingsReport(List.of(Checkup.cannotStart(null, ErrorMessage.of(e))), List.of(), List.of());
        }
    }

    private static FindingsReport check(PlannedServer server) {
        Environment environment = Environment.system();
        Path directory = server.options().data();
        List<Finding> found = new ArrayList<>();
        Checkup.StoredData stored;
        try {
            stored = StoppedStore.read(environment.files(), directory);
        } catch (IOException e) {
            stored = new Checkup.StoredData(true, 0, List.of());
            found.add(Checkup.cannotStart(
                    server.options().nodeId(), "The store in " + directory + " cannot be read: " + ErrorMessage.of(e)));
        }
        FindingsReport report = Checkup.ofMachine(server.options(), server.heapBytes(), stored, environment);
        found.addAll(report.findings());
        return new FindingsReport(found, report.nodes(), report.missing());
    }
}
