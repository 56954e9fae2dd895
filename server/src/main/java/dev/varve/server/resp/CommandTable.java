package dev.varve.server.resp;

import dev.varve.redis.Arguments;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** All commands. Their properties are those of Redis 7.0. */
final class CommandTable {

    private static final int NAME_BYTES_MAX = 32;

    private static final Map<String, RespCommand> COMMANDS = new LinkedHashMap<>();

    // Each text has the name, the arity, the first and last key and the step between them, categories and flags,
    // and the subcommands.
    static {
        // Connection
        add("hello -1 0 0 0 fast,connection noscript,loading,stale,fast,no_auth,allow_busy", ConnectionCommands::hello);
        add("auth -2 0 0 0 fast,connection noscript,loading,stale,fast,no_auth,allow_busy", ConnectionCommands::auth);
        plan("ping -1 0 0 0 fast,connection fast", ConnectionCommands::ping);
        plan("echo 2 0 0 0 fast,connection loading,stale,fast", ConnectionCommands::echo);
        plan("select 2 0 0 0 fast,connection loading,stale,fast", ConnectionCommands::select);
        add("quit -1 0 0 0 fast,connection noscript,loading,stale,fast,no_auth,allow_busy", ConnectionCommands::quit);
        add("reset 1 0 0 0 fast,connection noscript,loading,stale,fast,no_auth,allow_busy", ConnectionCommands::reset);
        plan("readonly 1 0 0 0 fast,connection loading,stale,fast", ConnectionCommands::readonly);
        plan("readwrite 1 0 0 0 fast,connection loading,stale,fast", ConnectionCommands::readwrite);
        plan(
                "client -2 0 0 0 slow - id:2,getname:2,setname:3,setinfo:4,info:2,list:-2,reply:3,no-evict:3,no-touch:3",
                ConnectionCommands::client);
        // Server
        plan("command -1 0 0 0 slow,connection loading,stale count:2,docs:-2,info:-2", ServerCommands::command);
        plan("config -2 0 0 0 slow - get:-3,set:-4", ServerCommands::config);
        plan("info -1 0 0 0 slow,dangerous loading,stale", ServerCommands::info);
        plan("time 1 0 0 0 fast loading,stale,fast", ServerCommands::time);
        plan("role 1 0 0 0 admin,fast,dangerous noscript,loading,stale,fast", ServerCommands::role);
        add(RespCommand.of(
                "wait 3 0 0 0 slow,connection noscript", ServerCommands::waitFor, ServerCommands::waitInTransaction));
        plan("lastsave 1 0 0 0 admin,fast,dangerous loading,stale,fast", ServerCommands::lastsave);
        plan("acl -2 0 0 0 slow - whoami:2", ServerCommands::acl);
        plan("module -2 0 0 0 slow - list:2", ServerCommands::module);
        plan("memory -2 0 0 0 slow - usage:-3", ServerCommands::memory);
        plan("object -2 0 0 0 slow - encoding:3", ServerCommands::object);
        // Keys
        keys("del -2 1 -1 1 keyspace,write,slow write", KeyCommands::del);
        keys("unlink -2 1 -1 1 keyspace,write,fast write,fast", KeyCommands::del);
        keys("exists -2 1 -1 1 keyspace,read,fast readonly,fast", KeyCommands::exists);
        keys("touch -2 1 -1 1 keyspace,read,fast readonly,fast", KeyCommands::exists);
        keys("type 2 1 1 1 keyspace,read,fast readonly,fast", KeyCommands::type);
        keys("rename 3 1 2 1 keyspace,write,slow write", KeyCommands::rename);
        keys("renamenx 3 1 2 1 keyspace,write,fast write,fast", KeyCommands::renamenx);
        keys("copy -3 1 2 1 keyspace,write,slow write,denyoom", KeyCommands::copy);
        keys("flushdb -1 0 0 0 keyspace,write,slow,dangerous write", KeyCommands::flush);
        keys("flushall -1 0 0 0 keyspace,write,slow,dangerous write", KeyCommands::flush);
        add("keys 2 0 0 0 keyspace,read,slow,dangerous readonly", ScanCommands::keys);
        add("scan -2 0 0 0 keyspace,read,slow readonly", ScanCommands::scan);
        add("randomkey 1 0 0 0 keyspace,read,slow readonly", ScanCommands::randomkey);
        add("dbsize 1 0 0 0 keyspace,read,fast readonly,fast", ScanCommands::dbsize);
        // Expiry
        keys("expire -3 1 1 1 keyspace,write,fast write,fast", KeyCommands::expire);
        keys("pexpire -3 1 1 1 keyspace,write,fast write,fast", KeyCommands::pexpire);
        keys("expireat -3 1 1 1 keyspace,write,fast write,fast", KeyCommands::expireat);
        keys("pexpireat -3 1 1 1 keyspace,write,fast write,fast", KeyCommands::pexpireat);
        keys("ttl 2 1 1 1 keyspace,read,fast readonly,fast", KeyCommands::ttl);
        keys("pttl 2 1 1 1 keyspace,read,fast readonly,fast", KeyCommands::pttl);
        keys("expiretime 2 1 1 1 keyspace,read,fast readonly,fast", KeyCommands::expiretime);
        keys("pexpiretime 2 1 1 1 keyspace,read,fast readonly,fast", KeyCommands::pexpiretime);
        keys("persist 2 1 1 1 keyspace,write,fast write,fast", KeyCommands::persist);
        // Strings
        keys("get 2 1 1 1 read,string,fast readonly,fast", StringCommands::get);
        keys("set -3 1 1 1 write,string,slow write,denyoom", StringCommands::set);
        keys("setnx 3 1 1 1 write,string,fast write,denyoom,fast", StringCommands::setnx);
        keys("setex 4 1 1 1 write,string,slow write,denyoom", StringCommands::setex);
        keys("psetex 4 1 1 1 write,string,slow write,denyoom", StringCommands::psetex);
        keys("getset 3 1 1 1 write,string,fast write,denyoom,fast", StringCommands::getset);
        keys("getdel 2 1 1 1 write,string,fast write,fast", StringCommands::getdel);
        keys("getex -2 1 1 1 write,string,fast write,fast", StringCommands::getex);
        keys("mget -2 1 -1 1 read,string,fast readonly,fast", StringCommands::mget);
        keys("mset -3 1 -1 2 write,string,slow write,denyoom", StringCommands::mset);
        keys("msetnx -3 1 -1 2 write,string,slow write,denyoom", StringCommands::msetnx);
        keys("append 3 1 1 1 write,string,fast write,denyoom,fast", StringCommands::append);
        keys("strlen 2 1 1 1 read,string,fast readonly,fast", StringCommands::strlen);
        keys("getrange 4 1 1 1 read,string,slow readonly", StringCommands::getrange);
        keys("setrange 4 1 1 1 write,string,slow write,denyoom", StringCommands::setrange);
        keys("incr 2 1 1 1 write,string,fast write,denyoom,fast", StringCommands::incr);
        keys("decr 2 1 1 1 write,string,fast write,denyoom,fast", StringCommands::decr);
        keys("incrby 3 1 1 1 write,string,fast write,denyoom,fast", StringCommands::incrby);
        keys("decrby 3 1 1 1 write,string,fast write,denyoom,fast", StringCommands::decrby);
        keys("incrbyfloat 3 1 1 1 write,string,fast write,denyoom,fast", StringCommands::incrbyfloat);
        // Transactions
        add("multi 1 0 0 0 fast,transaction noscript,loading,stale,fast,allow_busy", TransactionCommands::multi);
        add("exec 1 0 0 0 slow,transaction noscript,loading,stale,skip_slowlog", TransactionCommands::exec);
        add("discard 1 0 0 0 fast,transaction noscript,loading,stale,fast,allow_busy", TransactionCommands::discard);
        add("watch -2 1 -1 1 fast,transaction noscript,loading,stale,fast,allow_busy", TransactionCommands::watch);
        plan("unwatch 1 0 0 0 fast,transaction noscript,loading,stale,fast,allow_busy", TransactionCommands::unwatch);
        // Scripts
        plan("eval -3 0 0 0 slow,scripting noscript,stale,skip_monitor,movablekeys", ScriptCommands::eval);
        plan("evalsha -3 0 0 0 slow,scripting noscript,stale,skip_monitor,movablekeys", ScriptCommands::evalsha);
        plan("script -2 0 0 0 slow - load:3,exists:-3,flush:-2", ScriptCommands::script);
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
    private static void keys(String properties, Function<Arguments, Plan> planner) {
        plan(properties, (connection, arguments) -> planner.apply(arguments));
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
