/** The write path: encodes chunks, sends them to chunk servers and commits them. Not public API. */
@NullMarked
package dev.ashlar.client.internal.write;

import org.jspecify.annotations.NullMarked;
