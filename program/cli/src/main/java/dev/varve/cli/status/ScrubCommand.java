package dev.varve.cli.status;

import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import dev.varve.cli.OutputOptions;
import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.protocol.DamageReport;
import dev.varve.protocol.Routes;
import dev.varve.storage.io.ByteSizes;
import java.io.IOException;
import java.time.Duration;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.concurrent.locks.LockSupport;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** Has a server read all its files and verify every checksum. */
@Command(
        name = "scrub",
        description = {
            "Makes a server verify the checksums of all its files, and waits for the result.",
            "Meanwhile the server takes requests. It also does this by itself every week.",
            "-o json prints the answer of /v1/admin/damage, and -o raw only the damaged places.",
            "Exit code 1: files are damaged. In a cluster they are repaired from another node."
        })
public final class ScrubCommand implements Callable<Integer> {

    private static final Duration PAUSE = Duration.ofMillis(200);

    private final Console console;

    @Mixin
    private ConnectionOptions connection = new ConnectionOptions();

    @Mixin
    private OutputOptions output = new OutputOptions();

    public ScrubCommand(Console console) {
        this.console = console;
    }

    @Override
    public Integer call() throws IOException {
        String page;
        DamageReport report;
        try (VarveClient client = connection.connect()) {
            ToolClient.of(client).change("POST", Routes.SCRUB);
            page = fetch(client);
            report = DamageReport.parse(page);
            while (report.running()) {
                LockSupport.parkNanos(PAUSE.toNanos());
                page = fetch(client);
                report = DamageReport.parse(page);
            }
        }
        switch (output.format()) {
            case TABLE -> print(report);
            case JSON -> console.println(page.strip());
            case RAW -> {
                for (DamageReport.Place place : report.places()) {
                    console.println(words(place));
                }
            }
        }
        return report.places().isEmpty() ? ExitCode.OK : ExitCode.FAILED;
    }

    private static String words(DamageReport.Place place) {
        return place.file() + " at offset " + place.offset() + ": " + place.reason();
    }

    private static String fetch(VarveClient client) {
        return ConnectionOptions.page(client, Routes.DAMAGE);
    }

    private void print(DamageReport report) throws IOException {
        console.println(String.format(
                Locale.ROOT,
                "verified %,d files with %s; %,d damaged places found since the server started, %,d repaired",
                report.files(),
                ByteSizes.show(report.bytes()),
                report.found(),
                report.repaired()));
        for (DamageReport.Place place : report.places()) {
            console.println("DAMAGED  " + words(place));
        }
    }
}
