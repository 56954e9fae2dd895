/**
 * What a client can ask of a node, whatever the protocol.
 *
 * <p>{@link dev.varve.service.keys.KeyValueService} reads and writes keys. A front end, such as the HTTP port,
 * decodes a request, calls the service, and encodes what the service tells it:
 *
 * {@snippet class=dev.varve.service.ManualExamples region=calls :
 * service.get(caller, key, new ReadTerms(Consistency.LINEARIZABLE, null, null, deadlineNanos), reader);
 * Write create = new Write().ifAbsent(key).put(key, value);
 * service.write(caller, create, new WriteTerms(null, null, deadlineNanos), outcome);
 * }
 *
 * <p>To read several named keys at one moment, pass an {@code Operation.Get} for each to {@code KeyValueService.read}.
 *
 * <p>The service alone knows which replicas have the keys, how new a read must be, which reads may wait for the disk,
 * and that a damaged key is read from another replica. Every failure is a {@link dev.varve.service.ServiceException};
 * each protocol has its own form for them. {@link dev.varve.service.admin} has the tasks of operators.
 *
 * <p>This package has the terms of a request, and reads one replica. {@link dev.varve.service.keys} chooses that
 * replica, and reads ranges of keys. Read in this order:
 *
 * <ol>
 *   <li>{@code Caller} has the rights. {@code ReadTerms} and {@code WriteTerms} have what else a request demands. A
 *       front end implements {@code WriteOutcome}, and a {@code ReadRequest} such as {@code ValueReader}.
 *   <li>{@code Reading} waits until a replica is new enough, and checks the result.
 *   <li>{@code StagedRead} takes a read of named keys through its stages: cache, disk, and waits. {@code ValueRead},
 *       {@code ItemsRead} and {@code OperationsRead} supply its attempts. Operations see a {@code ReadView}. If they
 *       meet the key of another range, the read goes on with {@code SpanningKeys}.
 * </ol>
 *
 * <p>Threads: no call blocks, except where a method says so. A value in memory is returned within the call. What has to
 * wait goes on through {@link dev.varve.service.ReadRequest#suspend}. Work that waits for the disk runs on the {@link
 * dev.varve.service.ReadPool}.
 */
@NullMarked
package dev.varve.service;

import org.jspecify.annotations.NullMarked;
