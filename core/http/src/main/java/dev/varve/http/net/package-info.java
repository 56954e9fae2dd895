/**
 * The connections of the server, independent of their protocol.
 *
 * <p>{@code EventLoops} open all {@code Port}s, run their connections, drain them at shutdown, and provide a timer.
 * Each protocol extends three classes. A {@code PortContext} gives the connections of a port the {@code Services} of
 * the store. An {@code Intake} reads requests from the socket, one after the other. A {@code Connection} sends the
 * answers in the order of the requests. An answer that has to wait is queued as a {@code PendingAnswer}.
 *
 * <p>Limits, and what happens beyond them:
 * <ul>
 *   <li>memory for requests and large answers ({@code RequestMemory}): further requests stay unread in their sockets,
 *       and are refused at their deadline;
 *   <li>unanswered writes of one connection: its next request stays unread;
 *   <li>connections and file descriptors: further connections are refused;
 *   <li>time for every step ({@code ConnectionTimeouts}): the request is refused, or the connection is closed.
 * </ul>
 *
 * <p>Threads: a connection belongs to one event loop, which never blocks. Other threads reach it only through
 * {@code PendingAnswer.complete}, {@code Connection.later} and {@code Connection.suspend}.
 */
@NullMarked
package dev.varve.http.net;

import org.jspecify.annotations.NullMarked;
