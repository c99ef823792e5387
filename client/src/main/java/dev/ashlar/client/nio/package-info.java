/** The {@code java.nio.file} provider, built on the public client API. */
@NullMarked
package dev.ashlar.client.nio;

import org.jspecify.annotations.NullMarked;
