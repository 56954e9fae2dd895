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
 * <p>The service alone knows how new a read must be, which reads may wait for the disk, and that a damaged key is read
 * from another replica. Every failure is a {@link dev.varve.service.ServiceException}; each protocol has its own form
 * for them. {@link dev.varve.service.admin} has the tasks of operators.
 *
 * <p>Threads: no call blocks, except where a method says so. A value in memory is returned within the call. What has to
 * wait goes on through {@link dev.varve.service.ReadRequest#suspend}.
 */
@NullMarked
package dev.varve.service;

import org.jspecify.annotations.NullMarked;
