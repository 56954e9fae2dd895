/**
 * The Java client of a Varve server, over HTTP/1.1.
 *
 * {@snippet class=dev.varve.client.ManualExamples region=calls :
 * try (VarveClient client = VarveClient.connect("http://127.0.0.1:8080")) { // separate several servers by commas
 *     client.put(key, value);
 *     byte[] stored = client.get(key); // null if the key does not exist
 *     client.increment(counter, 1); // counts once, even if the connection breaks
 *     client.write(new WriteBatch().ifAbsent(key2).put(key2, value).delete(key)); // all or nothing
 *     for (Entry entry : client.list(RangeQuery.prefix(prefix)).entries()) {
 *         use(entry.key(), entry.value());
 *     }
 *     CompletableFuture<Long> later = client.async().increment(counter, 1); // does not block
 * }
 * }
 *
 * <p>{@link dev.varve.client.VarveClient} has all calls. They block, and {@link dev.varve.client.AsyncVarveClient} has
 * the same calls with futures. Keys and values are bytes. To use the client, depend on
 * {@code dev.varve:varve-client}. A program with a {@code module-info} also needs {@code requires dev.varve.client}.
 *
 * <p><b>Changes.</b> {@link dev.varve.client.Watch} reports the changes of keys as they are made.
 * {@link dev.varve.client.PrefixCopy} keeps the entries with a prefix in memory and up to date.
 *
 * <p><b>TLS and secrets.</b> URLs with {@code https} use TLS. Options name the authorities to trust, and the secret of
 * the user:
 *
 * {@snippet class=dev.varve.client.ManualExamples region=tls :
 * ClientOptions options =
 *         ClientOptions.defaults().withTlsCa(Path.of("ca.crt")).withSecret(secret);
 * VarveClient client = VarveClient.connect("https://kv.example:8080", options);
 * }
 *
 * <p><b>Failures.</b> Every failure is a {@link dev.varve.client.VarveException}. Its type tells what is known about a
 * write:
 *
 * <ul>
 * <li>{@link dev.varve.client.UnreachableException} and {@link dev.varve.client.OverloadedException}: certainly not
 *     applied.
 * <li>{@link dev.varve.client.RefusedException}: the server refused it.
 *     {@link dev.varve.client.ConditionFailedException}: its condition does not hold.
 * <li>{@link dev.varve.client.OutcomeUnknownException}: it may or may not have been applied.
 * <li>{@link dev.varve.client.CallInterruptedException}: the thread was interrupted, and it was not applied.
 * </ul>
 *
 * <p><b>Retries.</b> The client repeats requests for {@code retryFor}: on the next server if one cannot be reached or
 * hangs, after the requested pause if the server is overloaded, and if the response was lost. A write is repeated after
 * a lost response only with its {@code Idempotency-Key}, so the server applies it only once. The server cannot
 * recognize the repetition of a change of users or members, or of a batch with more than 16 increments. So these fail
 * with an {@code OutcomeUnknownException} after a lost response. If no server has ever answered, a call fails at once.
 * A gateway's status 5xx counts as an unreachable server.
 *
 * <p>If there are several servers and a response is 2 seconds late, the client checks the health of that server. If
 * the check fails or takes 5 seconds, the call goes to the next server. A short request timeout shortens both times.
 *
 * <p><b>Closing</b> the client ends its watches and copies. Their calls then throw an {@code UnreachableException}.
 *
 * <p><b>Threads.</b> Any number of threads may use a client. It sends up to 256 requests at a time, and others wait. A
 * range reader or watch belongs to one thread at a time.
 */
@NullMarked
package dev.varve.client;

import org.jspecify.annotations.NullMarked;
