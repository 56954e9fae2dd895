/**
 * The storage engine, with plain writes. The {@code EmbeddedStore} of {@code dev.varve:varve-embedded} is a
 * {@link dev.varve.storage.Store} that also has counters, expiry, and conditions.
 *
 * <p>A program opens a {@link dev.varve.storage.Store} on a directory, and closes it when done. Keys and values are
 * bytes. Keys are ordered as unsigned bytes. A {@link dev.varve.storage.WriteBatch} is one atomic <em>client
 * write</em>.
 *
 * <p>Each client write gets a <em>revision</em>, a number above that of all earlier writes. A
 * {@link dev.varve.storage.Snapshot} or {@link dev.varve.storage.Cursor} sees exactly the writes up to its revision,
 * whatever is written meanwhile.
 *
 * {@snippet class=dev.varve.storage.ManualExamples region=store :
 * try (Store store = Store.open(Path.of("data"), StoreOptions.defaults())) {
 *     store.put(key, value); // durable when it returns
 *     byte[] stored = store.get(key); // null if the key does not exist
 *     store.deleteRange(KeyRange.prefix(old)); // one record, whatever the number of keys
 *     try (Cursor cursor = store.range(KeyRange.prefix(prefix))) {
 *         while (cursor.next()) {
 *             use(cursor.key(), cursor.value());
 *         }
 *     }
 * }
 * }
 *
 * <p>{@link dev.varve.storage.Changes} follow the writes to the store.
 *
 * <p>A program depends on {@code dev.varve:varve-storage}. Its {@code module-info}, if it has one, says
 * {@code requires dev.varve.storage}. To reach a server, use {@code dev.varve:varve-client}.
 *
 * <p>The JVM must have version 25 or later. It warns of the calls to the operating system and to the compression
 * libraries unless it is started with one of these options:
 *
 * <ul>
 *   <li>on the class path: {@code --enable-native-access=ALL-UNNAMED}
 *   <li>on the module path:
 *       {@code --enable-native-access=dev.varve.storage,com.github.luben.zstd_jni,org.lz4.java}
 * </ul>
 *
 * <p>Threads: any number of threads, platform or virtual, may use one object at the same time, except a
 * {@code WriteBatch} or a {@code Cursor}. The store does not copy the arrays that it gets. The caller must not change
 * them before a blocking method returns, or before the future of an asynchronous one completes. Arrays that the store
 * returns belong to the caller.
 *
 * <p>Errors: a missing key is a value ({@code null}), never an exception. All other errors are a
 * {@link dev.varve.storage.StoreException}. Its {@link dev.varve.storage.StoreException.Kind kind} says who is at
 * fault, and whether the write may have happened.
 */
@NullMarked
package dev.varve.storage;

import org.jspecify.annotations.NullMarked;
