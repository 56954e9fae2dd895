/**
 * What client and server both know of the HTTP interface: names, error codes, and codecs. This module opens no socket
 * and no file.
 *
 * <p>Requests: a client builds a {@link dev.varve.protocol.RequestTarget} from one of the
 * {@link dev.varve.protocol.Routes}. The server parses it with {@link dev.varve.protocol.QueryParameters}, and the body
 * of a batch with {@link dev.varve.protocol.BatchJson} or {@link dev.varve.protocol.BatchPutJson}. HTTP itself is
 * decoded elsewhere.
 *
 * <p>Responses: {@link dev.varve.protocol.EntriesJson} and {@link dev.varve.protocol.KeysJson} encode entries into
 * buffers of any size. An error is a {@link dev.varve.protocol.Problem} with its
 * {@link dev.varve.protocol.ErrorCode}. A client reads it as a {@link dev.varve.protocol.ReceivedProblem}. In the
 * server, an invalid request causes a {@link dev.varve.protocol.ProblemException}, which carries the response.
 *
 * {@snippet class=dev.varve.protocol.ManualExamples region=query :
 * QueryParameters query = QueryParameters.parse("key=a%20b");
 * byte[] key = query.required("key"); // 400 if missing, empty or repeated
 * }
 *
 * <p>Status: {@link dev.varve.protocol.ClusterStatus}, {@link dev.varve.protocol.DamageReport},
 * {@link dev.varve.protocol.ReplicaComparison} and {@link dev.varve.protocol.UserStatus} are the answers of the routes
 * for operators. The server writes each with {@code toJson}, and a client reads it with {@code parse}. A reader ignores
 * unknown fields. It must take a new field as optional, because older servers do not send it. {@code parse} throws
 * Jackson's exception for invalid JSON, and an {@link dev.varve.protocol.UnexpectedAnswerException} for JSON of another
 * form.
 *
 * <p>Threads: any thread may use the static methods and the records. A parser or writer holds the state of one
 * response, so it belongs to one thread at a time.
 */
@NullMarked
package dev.varve.protocol;

import org.jspecify.annotations.NullMarked;
