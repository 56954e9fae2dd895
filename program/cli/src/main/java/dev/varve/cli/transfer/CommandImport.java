package dev.varve.cli.transfer;

import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import dev.varve.cli.Failure;
import dev.varve.cli.Usage;
import dev.varve.client.VarveClient;
import dev.varve.transfer.Outage;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.dump.AofFiles;
import dev.varve.transfer.follow.AofImport;
import dev.varve.transfer.follow.Following;
import dev.varve.transfer.follow.Move;
import dev.varve.transfer.follow.Scope;
import dev.varve.transfer.redis.OwnStore;
import java.io.IOException;

/** The part of {@code varve import} that applies the commands of Redis: {@code --follow}, and AOF files. */
final class CommandImport {

    private final Console console;
    private final ConnectionOptions connection;
    private final RespOption resp;
    private final SourceOptions source;
    private final Move.Options options;
    private final MoveDisplay display;

    CommandImport(
            Console console,
            ConnectionOptions connection,
            RespOption resp,
            SourceOptions source,
            Move.Options options) {
        this.console = console;
        this.connection = connection;
        this.resp = resp;
        this.source = source;
        this.options = options;
        this.display = new MoveDisplay(console);
    }

    int run(FollowOptions follow) throws IOException {
        if (follow.follows() && !source.isRedis()) {
            throw new Usage("--follow needs a running Redis as its source, such as redis://HOST:6379.");
        }
        Scope scope = source.scopeOfCommands(console);
        AofFiles log = follow.isGiven() ? null : source.log();
        RespFinder port = resp.finder(connection);
        try {
            port.connect().close();
        } catch (TransferException e) {
            throw new Failure(
                    (log == null ? "--follow and --finish need" : "The import of an AOF needs")
                            + " the Redis port of Varve. " + e.getMessage(),
                    e);
        }
        try (VarveClient client = connection.connect(connection.url(), Outage.clientOptions(options.patience()));
                Move move = new Move(client, port, scope, options, console.ticker(), display)) {
            if (follow.finishes()) {
                return move.finishAsItIs() ? ExitCode.OK : ExitCode.FAILED;
            }
            console.say("Importing " + source.name() + " into " + connection.url());
            Outage outage = new Outage(options.patience(), console.ticker(), display::say);
            return log == null ? follow(move, new OwnStore(client, connection.url(), outage)) : replay(move, log);
        }
    }

    private int replay(Move move, AofFiles log) throws IOException {
        source.remarksOfLog().forEach(console::say);
        try (Interruption _ = new Interruption(() -> sayWhereItStands(move))) {
            new AofImport(move, log).run();
            return ExitCode.OK;
        } catch (IOException | RuntimeException e) {
            sayWhereItStands(move);
            throw e;
        }
    }

    private int follow(Move move, OwnStore target) {
        Following following = source.following(move, console, connection);
        try (Interruption _ = new Interruption(() -> sayWhereItStands(move));
                SwitchSignal _ = new SwitchSignal(() -> finishAtSignal(following))) {
            following.run(target);
            return ExitCode.OK;
        } catch (RuntimeException e) {
            sayWhereItStands(move);
            throw e;
        }
    }

    private void finishAtSignal(Following following) {
        following.stop();
        display.say(
                "Applying all that Redis has now, and then setting the deadlines. To leave the move unfinished: kill"
                        + " -KILL " + ProcessHandle.current().pid()
                        + ". If Redis is lost, do that, and repeat the command with --finish.");
    }

    private void sayWhereItStands(Move move) {
        if (move.isUnfinished() && !move.isAtConflict()) {
            display.say("The move is not finished: the target has the source's keys up to some point, and none of them"
                    + " expires." + (move.isAtImpasse() ? "" : " The same command continues there.")
                    + " With --restart it copies everything again, which also passes a command that Varve can never apply."
                    + " With --finish it keeps what is there.");
        }
    }
}
