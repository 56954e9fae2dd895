/**
 * The users of a cluster: {@link dev.varve.sequencer.users.User}s with their {@link dev.varve.sequencer.users.Right}s
 * and secrets, as rows of the system keyspace ({@code docs/formats/requests.md}). {@link
 * dev.varve.sequencer.users.Users} holds all of them in one immutable {@link dev.varve.sequencer.users.UserTable},
 * which is replaced when a row changes.
 */
@NullMarked
package dev.varve.sequencer.users;

import org.jspecify.annotations.NullMarked;
