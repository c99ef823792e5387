/** The {@code java.nio.file} provider for {@code ashlar://} URIs. */
@NullMarked
package dev.ashlar.client.nio;

import org.jspecify.annotations.NullMarked;
