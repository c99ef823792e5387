/** Reads data of earlier releases that both masters and clients meet. */
@NullMarked
package dev.ashlar.protocol.migration;

import org.jspecify.annotations.NullMarked;
