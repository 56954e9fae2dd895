/**
 * Examples for the libraries. Each class is a program, and its argument is the directory of a store.
 * {@link dev.varve.examples.Tickets} also takes the URL of a server. The build compiles the examples, and tests run
 * them.
 */
@NullMarked
package dev.varve.examples;

import org.jspecify.annotations.NullMarked;
