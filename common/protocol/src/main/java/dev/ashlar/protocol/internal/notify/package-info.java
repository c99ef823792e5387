/** The receivers of notifications about health. */
@NullMarked
package dev.ashlar.protocol.internal.notify;

import org.jspecify.annotations.NullMarked;
