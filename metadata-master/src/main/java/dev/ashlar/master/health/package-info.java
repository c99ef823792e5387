/** Cluster health: the verdict and its reasons, failure tolerance, and the impact of a loss. */
@NullMarked
package dev.ashlar.master.health;

import org.jspecify.annotations.NullMarked;
