package dev.varve.redis.script;

import dev.varve.lua.LuaTable;

/**
 * What an encoder needs to choose between an array and a map.
 *
 * @param hasOnlyIndexes whether all keys are whole numbers from 1 on
 */
record TableShape(int entries, boolean hasOnlyIndexes, double largestIndex) {

    static TableShape of(LuaTable table) {
        int entries = 0;
        boolean onlyIndexes = true;
        double largest = 0;
        for (int at = table.next(LuaTable.NO_POSITION); at != LuaTable.NO_POSITION; at = table.next(at)) {
            entries++;
            if (onlyIndexes && table.keyAt(at) instanceof Double key && key >= 1 && Math.floor(key) == key) {
                largest = Math.max(largest, key);
            } else {
                onlyIndexes = false;
            }
        }
        return new TableShape(entries, onlyIndexes, largest);
    }
}
