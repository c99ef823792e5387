/** {@code ashlar lock}: runs a program under a lock of the whole cluster. */
@NullMarked
package dev.ashlar.cli.lock;

import org.jspecify.annotations.NullMarked;
