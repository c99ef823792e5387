/** Batched commits: small files share a chunk and a Raft entry. Not public API. */
@NullMarked
package dev.ashlar.client.internal.batch;

import org.jspecify.annotations.NullMarked;
