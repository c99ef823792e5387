/**
 * The client, with operations by inode. It sends namespace operations to the masters, and stripes
 * and erasure-codes content directly to the chunk servers. {@link
 * dev.ashlar.client.AshlarFileSystem} is the entry point. Most programs need only the operations by
 * path in {@code dev.ashlar.files}.
 */
@NullMarked
package dev.ashlar.client;

import org.jspecify.annotations.NullMarked;
