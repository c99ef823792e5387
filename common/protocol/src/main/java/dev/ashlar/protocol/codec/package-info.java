/**
 * The implementation of {@link dev.ashlar.protocol.codec.RecordCodec}. Public only because
 * generated code calls it.
 */
@NullMarked
package dev.ashlar.protocol.codec;

import org.jspecify.annotations.NullMarked;
