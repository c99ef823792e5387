/** Heals lost bytes in place from good copies, and accepts the loss of others. */
@NullMarked
package dev.ashlar.cli.repair;

import org.jspecify.annotations.NullMarked;
