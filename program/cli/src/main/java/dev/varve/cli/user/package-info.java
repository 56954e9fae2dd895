/** Commands about users, their rights and their secrets. */
@NullMarked
package dev.varve.cli.user;

import org.jspecify.annotations.NullMarked;
