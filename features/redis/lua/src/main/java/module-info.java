/** An interpreter of Lua 5.1 whose runs can be stopped and limited. */
module dev.varve.lua {
    requires static transitive org.jspecify;

    exports dev.varve.lua;
    exports dev.varve.lua.library;
}
