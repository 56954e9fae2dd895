package dev.varve.transfer.check;

import dev.varve.protocol.Finding.Severity;
import dev.varve.redis.MissingFeature;
import dev.varve.redis.RedisCommand;
import dev.varve.redis.RedisCommands;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The commands that Varve has, and what replaces the others. Names are as in {@code INFO commandstats}. */
public final class CommandSupport {

    /** The commands of the connection and the server. {@code MoveCheckTest} compares them with a real server. */
    private static final String OF_SERVER = """
            acl|cat,getuser,list,users,whoami
            client|caching,getname,getredir,id,info,kill,list,no-evict,no-touch,reply,setinfo,setname
            client|capa,tracking,trackinginfo,unblock
            cluster|info,keyslot,myid,myshardid,nodes,shards,slots
            command|count,docs,getkeys,getkeysandflags,info,list
            config|get,resetstat,set
            function|delete,dump,flush,kill,list,load,restore,stats
            latency|doctor,graph,histogram,history,latest,reset
            memory|doctor,malloc-stats,purge,stats,usage
            module|list
            object|encoding,freq,idletime,refcount
            pubsub|channels,numpat,numsub,shardchannels,shardnumsub
            script|exists,flush,kill,load
            sentinel|get-master-addr-by-name,master,masters,myid,replicas,sentinels,slaves
            slowlog|get,len,reset
            xgroup|create,createconsumer,delconsumer,destroy,setid
            xinfo|consumers,groups,stream
            asking auth bgrewriteaof bgsave discard echo eval eval_ro evalsha evalsha_ro exec fcall fcall_ro hello info
            lastsave monitor multi ping psubscribe punsubscribe quit readonly readwrite reset role save select
            ssubscribe subscribe sunsubscribe time unsubscribe unwatch wait waitaof watch""";

    private static final Set<String> SUPPORTED = Stream.concat(
                    RedisCommands.all().stream().map(RedisCommand::name),
                    Stream.of(OF_SERVER.split("\\s")).flatMap(CommandSupport::names))
            .collect(Collectors.toUnmodifiableSet());

    /** What it means that programs send a command which Varve lacks, and what to do. */
    record Gap(Severity severity, String remedy) {}

    private static final Gap REPLICATION = new Gap(
            Severity.NOTE, "Varve replicates and divides its data by itself. Use 'varve cluster' and 'varve shards'.");
    private static final Gap OPERATION = new Gap(
            Severity.NOTE, "Usually operators and their tools send these. Check that no program depends on them.");

    private CommandSupport() {}

    /** Expands {@code module|list} to the command, its help and that subcommand. */
    private static Stream<String> names(String word) {
        String[] parts = word.split("[|,]", -1);
        List<String> names = new ArrayList<>(List.of(parts[0]));
        for (int i = 1; i < parts.length; i++) {
            names.addAll(List.of(parts[0] + "|" + parts[i], parts[0] + "|help"));
        }
        return names.stream();
    }

    /** Returns the commands and subcommands that Varve runs. */
    public static Set<String> supported() {
        return SUPPORTED;
    }

    /** Returns null for a command that Varve runs. */
    static @Nullable Gap gap(String command) {
        if (SUPPORTED.contains(command)) {
            return null;
        }
        MissingFeature feature = MissingFeature.of(command.replaceFirst("\\|.*", ""));
        if (feature == null) {
            return gapByName(command);
        }
        return switch (feature) {
            case REPLICATION -> REPLICATION;
            case DIAGNOSTICS, SHUTDOWN, BACKUPS -> OPERATION;
            case MIGRATION -> new Gap(Severity.WARNING, "Move keys with DUMP and RESTORE, or with 'varve export'.");
            case SWAPPING ->
                new Gap(Severity.ERROR, "Change the programs to select the other database, or to use MOVE or RENAME.");
            default -> new Gap(Severity.ERROR, feature.explanation() + ".");
        };
    }

    private static Gap gapByName(String command) {
        if (command.startsWith("cluster|") || command.equals("client|import-source")) {
            return REPLICATION;
        } else if (command.startsWith("acl|")) {
            return new Gap(Severity.NOTE, "Manage users with 'varve user'.");
        } else if (command.matches("(config|module|script)\\|.*|lolwut|client\\|(un)?pause")) {
            return OPERATION;
        }
        return new Gap(
                Severity.ERROR,
                command.contains(".")
                        ? "Varve has no modules. Keep a Redis for these programs, or change them to use the ordinary"
                                + " types."
                        : "Change the programs to use the commands of Redis 7.4.");
    }
}
