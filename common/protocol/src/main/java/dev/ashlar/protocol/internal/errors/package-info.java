/** Helpers for errors that are expected, and for those that only a bug can cause. */
@NullMarked
package dev.ashlar.protocol.internal.errors;

import org.jspecify.annotations.NullMarked;
