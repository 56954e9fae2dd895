/**
 * Three tests of every route and every Redis command: with each kind of user, with large input, and with clients that
 * wait. They share the table {@link dev.varve.systemtests.requests.Requests}, which must have a row for each entry of
 * the server's own tables.
 */
@NullMarked
package dev.varve.systemtests.requests;

import org.jspecify.annotations.NullMarked;
