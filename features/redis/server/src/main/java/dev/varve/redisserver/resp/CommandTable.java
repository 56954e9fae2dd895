package dev.varve.redisserver.resp;

import dev.varve.redis.Arguments;
import dev.varve.redis.GeneralCommands;
import dev.varve.redis.Plan;
import dev.varve.redis.RedisCommand;
import dev.varve.redis.RedisCommands;
import dev.varve.redisserver.waits.SubscriptionKind;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** All commands: those of {@link RedisCommands}, and those that concern the connection or the server. */
final class CommandTable {

    private static final int NAME_BYTES_MAX = 32;

    private static final Map<String, RespCommand> COMMANDS = new LinkedHashMap<>();

    // Each text has the name, the arity, the first and last key and the step between them, categories and flags,
    // and the subcommands.
    static {
        RedisCommands.all().forEach(command -> add(RespCommand.of(command)));

        // Connection
        add("hello -1 0 0 0 fast,connection noscript,loading,stale,fast,no_auth,allow_busy", ConnectionCommands::hello);
        add("auth -2 0 0 0 fast,connection noscript,loading,stale,fast,no_auth,allow_busy", ConnectionCommands::auth);
        fixed("ping -1 0 0 0 fast,connection fast", GeneralCommands::ping);
        fixed("echo 2 0 0 0 fast,connection loading,stale,fast", GeneralCommands::echo);
        plan("select 2 0 0 0 fast,connection loading,stale,fast", ConnectionCommands::select);
        add("quit -1 0 0 0 fast,connection noscript,loading,stale,fast,no_auth,allow_busy", ConnectionCommands::quit);
        add("reset 1 0 0 0 fast,connection noscript,loading,stale,fast,no_auth,allow_busy", ConnectionCommands::reset);
        plan("readonly 1 0 0 0 fast,connection loading,stale,fast", ConnectionCommands::readonly);
        plan("readwrite 1 0 0 0 fast,connection loading,stale,fast", ConnectionCommands::readwrite);
        add(RespCommand.of(
                "client -2 0 0 0 slow - id:2,getname:2,setname:3,setinfo:4,info:2,list:-2,reply:3,no-evict:3,"
                        + "no-touch:3,kill:-3,unblock:-3,tracking:-3,trackinginfo:2,caching:3,getredir:2,capa:-3",
                ConnectionCommands::client,
                ConnectionCommands::thisClient));
        // Server
        plan(
                "command -1 0 0 0 slow,connection loading,stale count:2,docs:-2,info:-2,getkeys:-3,"
                        + "getkeysandflags:-3,list:-2",
                CommandDescriptions::command);
        add(RespCommand.of(
                "config -2 0 0 0 slow - get:-3,set:-4,resetstat:2", Configuration::handle, Configuration::config));
        plan(
                "sentinel -2 0 0 0 slow - get-master-addr-by-name:3,master:3,masters:2,sentinels:3,replicas:3,slaves:3,"
                        + "myid:2,help:2",
                (connection, arguments) ->
                        Plan.reply(connection.server().sentinel().answer(arguments)));
        plan(
                "cluster -2 0 0 0 slow - info:2,myid:2,myshardid:2,nodes:2,slots:2,shards:2,keyslot:3",
                ClusterProtocol::cluster);
        plan("asking 1 0 0 0 fast,connection fast", ClusterProtocol::asking);

        add(RespCommand.of(
                "info -1 0 0 0 slow,dangerous loading,stale", ServerInfo::info, ServerInfo::infoInTransaction));
        fixed("time 1 0 0 0 fast loading,stale,fast", GeneralCommands::time);
        plan("role 1 0 0 0 admin,fast,dangerous noscript,loading,stale,fast", ServerCommands::role);
        add(RespCommand.of(
                "wait 3 0 0 0 slow,blocking,connection blocking",
                ServerCommands::waitFor,
                ServerCommands::waitInTransaction));
        add(RespCommand.of(
                "waitaof 4 0 0 0 slow,blocking,connection blocking",
                ServerCommands::waitFor,
                ServerCommands::waitInTransaction));
        String saves = " 0 0 0 admin,slow,dangerous admin,noscript";
        plan("save 1" + saves, ServerCommands.save("OK"));
        plan("bgsave -1" + saves, ServerCommands.save("Background saving started"));
        plan("bgrewriteaof 1" + saves, ServerCommands.save("Background append only file rewriting started"));
        plan("lastsave 1 0 0 0 admin,fast,dangerous loading,stale,fast", ServerCommands::lastsave);
        plan("slowlog -2 0 0 0 slow - get:-2,len:2,reset:2,help:2", SlowLogCommand::slowlog);
        add("monitor 1 0 0 0 admin,slow,dangerous admin,noscript,loading,stale", Monitors::monitor);
        plan("latency -2 0 0 0 slow - latest:2,history:3,reset:-2,histogram:-2,graph:3,doctor:2", Diagnostics::latency);
        add(RespCommand.of(
                "acl -2 0 0 0 slow - whoami:2,cat:-2,users:2,list:2,getuser:3,setuser:-3,deluser:-3,genpass:-2,"
                        + "dryrun:-4,load:2,save:2,log:-2",
                AclCommand::acl,
                AclCommand::inTransaction));
        plan("module -2 0 0 0 slow - list:2", ServerCommands::module);
        subcommands("xgroup", "create:-5,createconsumer:5,delconsumer:5,destroy:4,setid:-5,help:2");
        subcommands("xinfo", "consumers:4,groups:3,stream:-3,help:2");
        subcommands("memory", "usage:-3");
        subcommands("memory", "stats:2,doctor:2,malloc-stats:2,purge:2", Diagnostics::memory);
        subcommands("object", "encoding:3,refcount:3,idletime:3,freq:3,help:2");

        // Outside transactions these go through the keys in parts, and share the threads with other reads.
        handle("keys", ScanCommands::keys);
        handle("scan", ScanCommands::scan);
        handle("randomkey", ScanCommands::randomkey);
        handle("dbsize", ScanCommands::dbsize);

        for (RedisCommand command : RedisCommands.all()) {
            if (command.has(RedisCommand.Flag.BLOCKING)) {
                handle(command.name(), BlockedClient.handler(command));
            }
        }
        // Channels
        subscriptions("", SubscriptionKind.CHANNEL);
        subscriptions("p", SubscriptionKind.PATTERN);
        subscriptions("s", SubscriptionKind.SHARD_CHANNEL);
        add(
                "pubsub -2 0 0 0 slow - channels:-2,numsub:-2,numpat:2,shardchannels:-2,shardnumsub:-2,help:2",
                ChannelCommands::pubsub);
        // Transactions
        add("multi 1 0 0 0 fast,transaction noscript,loading,stale,fast,allow_busy", TransactionCommands::multi);
        add("exec 1 0 0 0 slow,transaction noscript,loading,stale,skip_slowlog", TransactionCommands::exec);
        add("discard 1 0 0 0 fast,transaction noscript,loading,stale,fast,allow_busy", TransactionCommands::discard);
        add("watch -2 1 -1 1 fast,transaction noscript,loading,stale,fast,allow_busy", TransactionCommands::watch);
        plan("unwatch 1 0 0 0 fast,transaction noscript,loading,stale,fast,allow_busy", TransactionCommands::unwatch);
        // Scripts
        String calls = " -3 0 0 0 slow,scripting noscript,stale,skip_monitor,movablekeys";
        plan("eval" + calls, ScriptCommands.eval(false, false));
        plan("evalsha" + calls, ScriptCommands.eval(true, false));
        plan("eval_ro" + calls.replace("noscript", "readonly,noscript"), ScriptCommands.eval(false, true));
        plan("evalsha_ro" + calls.replace("noscript", "readonly,noscript"), ScriptCommands.eval(true, true));
        add(RespCommand.of(
                "script -2 0 0 0 slow - load:3,exists:-3,flush:-2,kill:2,help:2",
                ScriptCommands::script,
                ScriptCommands::scriptInTransaction));
        plan("fcall" + calls, FunctionCommands.fcall(false));
        plan("fcall_ro" + calls.replace("noscript", "readonly,noscript"), FunctionCommands.fcall(true));
        add(RespCommand.of(
                "function -2 0 0 0 slow - load:-3,delete:3,flush:-2,restore:-3,list:-2,dump:2,stats:2,kill:2",
                FunctionCommands::function,
                FunctionCommands::inTransaction));

        Help.all().forEach((name, help) -> subcommands(name, "help:2", (connection, arguments) -> help));
    }

    /** Not shown to clients; see {@link RespCommand#isForeign}. */
    private static final Map<String, RespCommand> FOREIGN = Map.of(
            "post", foreign("post"),
            "host:", foreign("host:"));

    private CommandTable() {}

    private static void add(RespCommand command) {
        COMMANDS.put(command.name(), command);
    }

    private static void add(String properties, RespCommand.Handler handler) {
        add(RespCommand.of(properties, handler));
    }

    private static void plan(String properties, RespCommand.Planner planner) {
        add(RespCommand.of(properties, planner));
    }

    /** Adds a command that depends on its arguments alone. */
    private static void fixed(String properties, Function<Arguments, Plan> planner) {
        plan(properties, (connection, arguments) -> planner.apply(arguments));
    }

    /** Replaces what a connection does with a command of {@link RedisCommands} outside a transaction. */
    private static void handle(String name, RespCommand.Handler handler) {
        add(Objects.requireNonNull(COMMANDS.get(name), name).handledBy(handler));
    }

    private static void subcommands(String name, String list) {
        add(Objects.requireNonNull(COMMANDS.get(name), name).withSubcommands(list));
    }

    private static void subcommands(String name, String list, RespCommand.Planner planner) {
        add(Objects.requireNonNull(COMMANDS.get(name), name).withSubcommands(list, planner));
    }

    /** Adds the two commands that begin and end one kind of subscription. */
    private static void subscriptions(String prefix, SubscriptionKind kind) {
        String properties = " 0 0 0 pubsub,slow pubsub,noscript,loading,stale";
        add(prefix + "subscribe -2" + properties, ChannelCommands.subscribe(kind));
        add(prefix + "unsubscribe -1" + properties, ChannelCommands.unsubscribe(kind));
    }

    private static RespCommand foreign(String name) {
        return RespCommand.of(name + " -1 0 0 0 - -", (connection, request, arguments) -> {});
    }

    static List<RespCommand> all() {
        return List.copyOf(COMMANDS.values());
    }

    /** Returns the command with this name, in capitals or not; null if there is none. */
    static @Nullable RespCommand find(byte[] name) {
        if (name.length > NAME_BYTES_MAX) {
            return null;
        }
        String small = new String(name, StandardCharsets.ISO_8859_1).toLowerCase(Locale.ROOT);
        RespCommand found = COMMANDS.get(small);
        return found == null ? FOREIGN.get(small) : found;
    }
}
