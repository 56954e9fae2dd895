package dev.varve.database;

/** Examples of the documentation, which must compile. {@code ManualExamplesTest} compares their texts. */
final class ManualExamples {

    void transfer(Database db) {
        // @start region=transfer :
        Table<Long> accounts = db.table("accounts", Codec.LONG);
        db.transact(tx -> {
            long balance = tx.get(accounts, Key.of("ann"));
            tx.put(accounts, Key.of("ann"), balance - 10);
            tx.put(accounts, Key.of("bob"), tx.get(accounts, Key.of("bob")) + 10);
        });
        // @end
    }
}
