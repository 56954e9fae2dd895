package dev.varve.cli.transfer;

import dev.varve.cli.OutputFormat;
import dev.varve.cli.OutputOptions;
import dev.varve.cli.Usage;
import java.time.Duration;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The options of import for a move from Redis. */
final class MoveOptions {

    private static final Duration TOLERANCE = Duration.ofSeconds(5);

    @Option(
            names = "--check",
            description = "Redis: write nothing, and list what would not work on Varve, with remedies. It needs no"
                    + " Varve server. Exit code 1: something needs action.")
    private boolean check;

    @Option(
            names = "--verify",
            description = "Redis: write nothing, and compare every key of both sides, with its type and deadline. Exit"
                    + " code 1: something differs.")
    private boolean verify;

    @Option(
            names = "--tolerance",
            paramLabel = "DURATION",
            description = "By how much --verify lets the two deadlines of a key differ. Default: 5s.")
    private @Nullable Duration tolerance;

    @Option(
            names = "--mirror",
            description = "Redis: like --overwrite, and also delete the keys that Redis does not have, within the"
                    + " databases, the prefix and the pattern of the import. It shows their number, and asks."
                    + " That includes the keys which a program has already written to Varve.")
    private boolean mirror;

    @Option(
            names = {"-y", "--yes"},
            description = "Do not ask before --mirror deletes keys.")
    private boolean yes;

    @Option(
            names = "--allow-empty-source",
            description = "Redis: let --mirror or --follow delete the keys of Varve although the source is empty, or"
                    + " has lost most of its keys since the last copy.")
    private boolean allowsEmptySource;

    @Option(
            names = "--replace-live-data",
            description =
                    "Redis: like --overwrite, although a move has finished into these keys, as after a rehearsal.")
    private boolean replacesLiveData;

    @Mixin
    private RespOption resp = new RespOption();

    @Mixin
    private OutputOptions output = new OutputOptions();

    /** @throws Usage if the options exclude each other, or do not fit the source */
    void validate(boolean isFromRedis) {
        if (!isFromRedis && (check || verify || mirror || resp.isGiven())) {
            throw new Usage("--check, --verify, --mirror and --resp are for Redis and its files.");
        } else if (!isFromRedis && (allowsEmptySource || replacesLiveData)) {
            throw new Usage("--allow-empty-source and --replace-live-data are for Redis and its files.");
        } else if (Stream.of(check, verify, mirror).filter(given -> given).count() > 1) {
            throw new Usage("Use only one of --check, --verify and --mirror.");
        } else if (yes && !mirror) {
            throw new Usage("--yes needs --mirror.");
        } else if (tolerance != null && !verify) {
            throw new Usage("--tolerance needs --verify.");
        }
    }

    /** The same for an import that applies the commands of Redis. */
    void validateForCommands() {
        if (check || verify || output.format() != OutputFormat.TABLE) {
            throw new Usage("--check, --verify and --output cannot be combined with --follow or an AOF file. Use them"
                    + " with the address of Redis alone, or with an RDB file.");
        }
        validate(true);
    }

    boolean checks() {
        return check;
    }

    boolean verifies() {
        return verify;
    }

    Duration tolerance() {
        return tolerance == null ? TOLERANCE : tolerance;
    }

    boolean mirrors() {
        return mirror;
    }

    boolean isConfirmed() {
        return yes;
    }

    boolean allowsEmptySource() {
        return allowsEmptySource;
    }

    boolean replacesLiveData() {
        return replacesLiveData;
    }

    RespOption resp() {
        return resp;
    }

    OutputFormat format() {
        return output.format();
    }
}
