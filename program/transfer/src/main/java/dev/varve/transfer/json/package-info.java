/** Entries as JSON: the format of an export, and the output of etcd. */
@NullMarked
package dev.varve.transfer.json;

import org.jspecify.annotations.NullMarked;
