/** Heals lost bytes in place from good copies, and accepts the loss of others. */
@NullMarked
package dev.ashlar.cli.internal.repair;

import org.jspecify.annotations.NullMarked;
