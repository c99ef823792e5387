/** End-to-end tests of whole clusters, with and without injected faults. */
@NullMarked
package dev.ashlar.cluster;

import org.jspecify.annotations.NullMarked;
