package dev.varve.cli.shell;

import dev.varve.cli.Console;
import picocli.CommandLine;

/** The program whose commands the shell runs. */
public interface Program {

    /** Runs a command line and returns its exit code. */
    int run(Console console, String... words);

    /** Describes all commands. */
    CommandLine describe(Console console);
}
