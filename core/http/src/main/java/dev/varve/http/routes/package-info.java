/**
 * The HTTP port.
 *
 * <p>{@link dev.varve.http.routes.HttpListener} opens the port. On each connection, the {@code RequestReader} lets
 * Netty's {@code RequestDecoder} decode one piece of a request after the other. {@code RequestHead} checks the decoded
 * head. For each route, the table of {@code Endpoints} defines the parser of its parameters, the use of the body, and
 * the handler.
 *
 * <p>{@code KeyEndpoints} has the routes of one key, and {@code RangeEndpoints} those of ranges. {@code
 * OriginalContract} has the short routes, such as {@code /put}. {@code PutHandler} takes each put, with the {@code
 * Conditions} of its {@code If-} headers.
 *
 * <p>A handler calls {@link dev.varve.service}, which defines what a client can ask. A <em>write</em> becomes an
 * {@code Exchange}, which receives the outcome when the write is on the disk. The {@code KeyHandler} answers a
 * <em>read</em> immediately if the value is in memory. It answers a <em>range</em> through an {@code AnswerStream},
 * which produces the next piece when the client has received the last one. {@code AnswerWriter} chooses the status
 * and the headers of each answer, and {@code HeadWriter} encodes them.
 *
 * <p><b>A new route</b> is one entry in a list of endpoints, of the core or of a feature. Its parser returns the
 * handler:
 *
 * {@snippet class=dev.varve.http.routes.ManualExamples region=route :
 * Endpoint echo = Endpoint.read("/v1/echo", Permission.READ, OperationKind.READ, parameters -> {
 *     byte[] key = parameters.key();
 *     return (connection, request, body) -> connection.page(request, AnswerWriter.TEXT, key);
 * });
 * }
 *
 * <p>{@link dev.varve.http.net} handles what does not depend on HTTP: the order of answers, memory, timeouts and
 * limits.
 */
@NullMarked
package dev.varve.http.routes;

import org.jspecify.annotations.NullMarked;
