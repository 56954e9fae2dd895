/**
 * Examples for the embedded store. Each class is a program, and its argument is the directory of the store. The build
 * compiles the examples, and tests run them.
 */
@NullMarked
package dev.varve.examples;

import org.jspecify.annotations.NullMarked;
