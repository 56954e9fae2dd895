package dev.varve.lua;

/** The global variables of scripts. They are read-only, so all runs share them. */
public final class Globals {

    final LuaTable table;
    final LuaTable stringMetatable = new LuaTable();

    /**
     * Freezes a table of variables. Its library {@code string} provides the methods of strings. A variable that differs
     * from run to run comes from the function {@code __index} of its metatable.
     */
    public Globals(LuaTable table) {
        this(table, table);
    }

    /** Like {@link #Globals(LuaTable)}, but takes the library {@code string} from other variables. */
    public Globals(LuaTable table, LuaTable withStrings) {
        this.table = table;
        stringMetatable.put("__index", withStrings.get("string"));
        stringMetatable.freeze();
        table.freeze();
    }
}
