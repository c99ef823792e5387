/**
 * Write-back of new directory trees. The masters delegate a new directory to this client, which
 * then changes it in memory and commits the operations in order and in batches.
 */
@NullMarked
package dev.ashlar.client.internal.delegation;

import org.jspecify.annotations.NullMarked;
