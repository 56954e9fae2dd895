package dev.varve.transfer.check;

import dev.varve.protocol.Finding.Severity;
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
            client|tracking,trackinginfo,unblock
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

    /** Why some commands are missing, and what to do. The last gap takes any command. */
    enum Gap {
        REPLICATION(
                Severity.NOTE,
                "replicaof|slaveof|p?sync|replconf|failover|cluster\\|.*|restore-asking",
                "Varve replicates and divides its data by itself. Use 'varve cluster' and 'varve shards'."),
        USERS(Severity.NOTE, "acl\\|.*", "Manage users with 'varve user'."),
        OPERATION(
                Severity.NOTE,
                "shutdown|(config|module|commandlog|script)\\|.*|(pf)?debug|pfselftest|lolwut|client\\|(un)?pause",
                "Usually operators and their tools send these. Check that no program depends on them."),
        MIGRATE(Severity.WARNING, "migrate", "Move keys with DUMP and RESTORE, or with 'varve export'."),
        SWAPDB(Severity.ERROR, "swapdb", "Change the programs to select the other database, or to use MOVE or RENAME."),
        MODULES(
                Severity.ERROR,
                ".*\\..*",
                "Varve has no modules. Keep a Redis for these programs, or change them to use the ordinary types."),
        OTHERS(Severity.ERROR, ".*", "Change the programs to use the commands of Redis 7.4.");

        final Severity severity;
        final String remedy;
        private final String pattern;

        Gap(Severity severity, String pattern, String remedy) {
            this.severity = severity;
            this.pattern = pattern;
            this.remedy = remedy;
        }
    }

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
        return SUPPORTED.contains(command)
                ? null
                : Stream.of(Gap.values())
                        .filter(gap -> command.matches(gap.pattern))
                        .findFirst()
                        .orElse(Gap.OTHERS);
    }
}
