package dev.varve.cli;

import picocli.CommandLine.Option;

/** The option of every command that prints a table for people, or the same for programs. */
public final class OutputOptions {

    @Option(
            names = {"-o", "--output"},
            paramLabel = "FORMAT",
            defaultValue = "table",
            description = "Output format: table, json or raw. Default: ${DEFAULT-VALUE}.")
    private OutputFormat format = OutputFormat.TABLE;

    /** How to print the result. */
    public OutputFormat format() {
        return format;
    }
}
