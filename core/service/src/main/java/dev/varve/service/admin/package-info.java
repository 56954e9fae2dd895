/**
 * What operators can ask of a node, whatever the protocol: {@link dev.varve.service.admin.ClusterAdmin} and
 * {@link dev.varve.service.admin.UserAdmin}. Their answers are the records of {@link dev.varve.protocol}, which clients
 * read too. {@code Statuses} maps the state of the node to those records.
 */
@NullMarked
package dev.varve.service.admin;

import org.jspecify.annotations.NullMarked;
