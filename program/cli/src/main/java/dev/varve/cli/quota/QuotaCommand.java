package dev.varve.cli.quota;

import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.Console;
import dev.varve.cli.ErrorMessage;
import dev.varve.cli.ExitCode;
import dev.varve.cli.Failure;
import dev.varve.cli.KeyOptions;
import dev.varve.cli.OutputFormat;
import dev.varve.cli.OutputOptions;
import dev.varve.cli.Prefixes;
import dev.varve.cli.Printable;
import dev.varve.cli.Sizes;
import dev.varve.cli.Usage;
import dev.varve.cli.insight.QuotaTable;
import dev.varve.cli.insight.Reports;
import dev.varve.client.OutcomeUnknownException;
import dev.varve.client.RefusedException;
import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.protocol.QueryParameters;
import dev.varve.protocol.QuotaList;
import dev.varve.protocol.RequestTarget;
import dev.varve.protocol.Routes;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** The commands about quotas. */
@Command(
        name = "quota",
        description = "Limits the space of the keys under a prefix.",
        synopsisSubcommandLabel = "COMMAND")
public final class QuotaCommand implements Callable<Integer> {

    private static final String SEE_LIST = " 'varve quota list' shows the state.";

    @Spec
    private CommandSpec spec = CommandSpec.create();

    /** Returns the command with its subcommands. */
    public static CommandLine with(Console console) {
        return new CommandLine(new QuotaCommand())
                .addSubcommand(new SetQuota(console))
                .addSubcommand(new ListQuotas(console))
                .addSubcommand(new RemoveQuota(console));
    }

    @Override
    public Integer call() {
        spec.commandLine().usage(spec.commandLine().getErr());
        return ExitCode.USAGE;
    }

    private static String page(VarveClient client) {
        return Reports.fetch(client, new RequestTarget(Routes.QUOTAS));
    }

    private static void print(Console console, QuotaList list, OutputFormat format) throws IOException {
        if (format != OutputFormat.TABLE) {
            console.println(Printable.json(list.toJson().strip()));
        } else if (list.quotas().isEmpty()) {
            console.println("There are no quotas. 'varve quota set PREFIX --max SIZE' adds one.");
        } else {
            for (String line : QuotaTable.lines(list.quotas())) {
                console.println(line);
            }
        }
    }

    /** The keys of a quota, as the command line names them. */
    static final class Keys {

        @Mixin
        private KeyOptions encoding = new KeyOptions();

        @Parameters(paramLabel = "PREFIX", arity = "0..1", description = "The prefix, such as 'cache:'.")
        private String text = "";

        @Option(names = "--all", description = "All keys of all Redis databases, in place of a prefix.")
        private boolean all;

        byte[] prefix() {
            if (all != text.isEmpty()) {
                throw new Usage("Give either a PREFIX that is not empty, or --all.");
            }
            return all ? new byte[0] : encoding.decode(text);
        }

        RequestTarget target() {
            RequestTarget route = new RequestTarget(Routes.QUOTAS);
            byte[] prefix = prefix();
            return all ? route.with(QueryParameters.ALL, "true") : route.with(QueryParameters.PREFIX, prefix);
        }
    }

    private static void send(VarveClient client, String method, RequestTarget target) {
        try {
            ToolClient.of(client).document(method, target.text(), null, null);
        } catch (OutcomeUnknownException e) {
            throw new Failure(Printable.line(ErrorMessage.of(e)) + SEE_LIST, e);
        } catch (RefusedException e) {
            throw new Failure(Printable.line(ErrorMessage.of(e)), e);
        }
    }

    /** Reads the list until it passes a test, or the time is over. Returns the last one. */
    private static QuotaList await(VarveClient client, Console console, Duration patience, Predicate<QuotaList> test) {
        long began = console.ticker().nanos();
        QuotaList list = QuotaList.parse(page(client));
        while (!test.test(list) && console.ticker().nanos() - began < patience.toNanos()) {
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(50));
            list = QuotaList.parse(page(client));
        }
        return list;
    }

    @Command(
            name = "set",
            description = {
                "Gives a prefix a quota, or replaces the one that it has.",
                "The size is what 'varve du' shows. Prefixes of quotas must not overlap. Needs the right admin."
            })
    static final class SetQuota implements Callable<Integer> {

        /** The command waits so long for the first count. */
        private static final Duration COUNT_TIME = Duration.ofSeconds(3);

        enum WhenFull {
            REFUSE,
            EVICT,
            EVICT_EXPIRING;

            /** Returns the word of the command line and of the route. */
            @Override
            public String toString() {
                return name().toLowerCase(Locale.ROOT).replace('_', '-');
            }
        }

        private final Console console;

        @Mixin
        private ConnectionOptions connection = new ConnectionOptions();

        @Mixin
        private Keys keys = new Keys();

        @Mixin
        private OutputOptions output = new OutputOptions();

        @Option(
                names = "--max",
                paramLabel = "SIZE",
                required = true,
                converter = Sizes.class,
                description = "The limit, such as 20GiB. At least 1MiB.")
        private long maxBytes;

        @Option(
                names = "--when-full",
                paramLabel = "ACTION",
                defaultValue = "refuse",
                description = "refuse: writes that add data fail. evict: the keys that were used least recently are"
                        + " deleted. evict-expiring: the same, but only keys with a deadline; writes fail when no such"
                        + " key is left. Default: ${DEFAULT-VALUE}.")
        private WhenFull whenFull = WhenFull.REFUSE;

        SetQuota(Console console) {
            this.console = console;
        }

        @Override
        public Integer call() throws IOException {
            byte[] prefix = Prefixes.checked(keys.prefix(), console);
            String action = whenFull.toString();
            QuotaList.Item quota;
            try (VarveClient client = connection.connect()) {
                send(
                        client,
                        "PUT",
                        keys.target()
                                .with(QueryParameters.MAX_BYTES, Long.toString(maxBytes))
                                .with(QueryParameters.WHEN_FULL, action));
                quota = await(client, console, COUNT_TIME, list -> {
                            QuotaList.Item found = list.of(prefix);
                            return found != null && found.counted() && found.maxBytes() == maxBytes;
                        })
                        .of(prefix);
            }
            if (quota == null
                    || quota.maxBytes() != maxBytes
                    || !quota.whenFull().equals(action)) {
                throw new Failure("The quota was set, but the list does not show it." + SEE_LIST);
            }
            print(console, new QuotaList(List.of(quota)), output.format());
            console.out().flush();
            if (!quota.counted()) {
                console.say("The prefix is still being counted." + SEE_LIST);
            } else if (quota.refusesNow()) {
                console.say((quota.evicts() ? "The keys without a deadline fill the prefix." : "The prefix is full.")
                        + " Writes that add data are refused.");
            } else if (quota.usedBytes() > maxBytes) {
                console.say("The prefix is above its limit. Keys are being evicted.");
            }
            return ExitCode.OK;
        }
    }

    @Command(
            name = "list",
            description = {
                "Lists the quotas and their use.",
                "The use is an estimate. The counts of evicted keys and of writes begin with the"
                        + " start of each node. Needs the right monitor."
            })
    static final class ListQuotas implements Callable<Integer> {

        private final Console console;

        @Mixin
        private ConnectionOptions connection = new ConnectionOptions();

        @Mixin
        private OutputOptions output = new OutputOptions();

        ListQuotas(Console console) {
            this.console = console;
        }

        @Override
        public Integer call() throws IOException {
            try (VarveClient client = connection.connect()) {
                print(console, QuotaList.parse(page(client)), output.format());
            }
            return ExitCode.OK;
        }
    }

    @Command(name = "remove", description = "Removes the quota of a prefix. Its keys stay. Needs the right admin.")
    static final class RemoveQuota implements Callable<Integer> {

        private final Console console;

        @Mixin
        private ConnectionOptions connection = new ConnectionOptions();

        @Mixin
        private Keys keys = new Keys();

        @Mixin
        private OutputOptions output = new OutputOptions();

        RemoveQuota(Console console) {
            this.console = console;
        }

        @Override
        public Integer call() throws IOException {
            byte[] prefix = keys.prefix();
            QuotaList rest;
            try (VarveClient client = connection.connect()) {
                send(client, "DELETE", keys.target());
                rest = await(client, console, connection.timeout(), list -> list.of(prefix) == null);
            }
            if (rest.of(prefix) != null) {
                throw new Failure("The quota was removed, but the list still shows it." + SEE_LIST);
            } else if (output.format() == OutputFormat.TABLE) {
                console.println("The quota is removed.");
            } else {
                print(console, rest, output.format());
            }
            return ExitCode.OK;
        }
    }
}
