/** What the {@code java.nio.file} provider shares with {@code dev.ashlar.files}. Not API. */
@NullMarked
package dev.ashlar.client.nio.access;

import org.jspecify.annotations.NullMarked;
