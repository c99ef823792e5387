/** Walks local trees and those in the cluster, and runs a task for each entry. */
@NullMarked
package dev.ashlar.cli.walk;

import org.jspecify.annotations.NullMarked;
