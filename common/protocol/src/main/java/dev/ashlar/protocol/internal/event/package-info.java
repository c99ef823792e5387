/** The entries of the cluster's history of events. */
@NullMarked
package dev.ashlar.protocol.internal.event;

import org.jspecify.annotations.NullMarked;
