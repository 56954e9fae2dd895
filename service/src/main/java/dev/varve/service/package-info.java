/**
 * What a client can ask of a node, whatever the protocol.
 *
 * <p>{@link dev.varve.service.KeyValueService} reads and writes keys. A front end, such as the HTTP port, decodes a
 * request, calls the service, and encodes what the service tells it:
 *
 * {@snippet class=dev.varve.service.ManualExamples region=calls :
 * service.get(caller, key, new ReadTerms(Consistency.LINEARIZABLE, null, null, deadlineNanos), reader);
 * Write create = new Write().ifAbsent(key).put(key, value);
 * service.write(caller, create, new WriteTerms(null, null, deadlineNanos), outcome);
 * }
 *
 * <p>The service alone knows which shards have the keys, how new a read must be, which reads may wait for the disk, and
 * that a damaged key is read from another replica. Every failure is a {@link dev.varve.service.ServiceException}; each
 * protocol has its own form for them. {@link dev.varve.service.admin} has the tasks of operators.
 *
 * <p>A write goes to the store, or with shards to the router of {@code sharding}. Most of this package reads. {@code
 * docs/architecture-shards.md} explains the protocol. Read the classes in this order:
 *
 * <ol>
 *   <li><b>One replica.</b> {@code KeyReads} finds it for a {@code KeyQuestion}. {@code Reading} waits until it is new
 *       enough, and checks the result. {@code ValueRead}, {@code OperationsRead} and {@code ItemsRead} read it. A
 *       server without shards needs nothing else for keys.
 *   <li><b>Another node's replica.</b> {@code ReplicaReads} asks the replicas in turn, paced by {@code Retries}. On the
 *       other node, {@code RemoteReads} begins the same read with a {@code ReplicaRequest}. {@code ReadCodec} declares
 *       the messages.
 *   <li><b>Several shards.</b> {@code ShardedRange}, {@code KeysRead}, {@code ShardedCount}, {@code ShardedSpace},
 *       {@code KeySpreads} and {@code SpanningRead} each ask the shards {@code ShardQuestion}s. The replicas answer by
 *       the {@code ShardHandlers}.
 *   <li><b>Snapshots.</b> {@code RangeEntries} streams from the {@code ShardSnapshots} of a read. A {@code
 *       RemoteSnapshot} is fetched in pages.
 * </ol>
 *
 * <p>Threads: no call blocks, except where a method says so. A value in memory is returned within the call. What has to
 * wait goes on through {@link dev.varve.service.ReadRequest#suspend}. Work that waits for the disk runs on the {@link
 * dev.varve.service.ReadPool}. Work that waits for shards is a loop on a task, which {@code ShardReads.onTask} starts.
 */
@NullMarked
package dev.varve.service;

import org.jspecify.annotations.NullMarked;
