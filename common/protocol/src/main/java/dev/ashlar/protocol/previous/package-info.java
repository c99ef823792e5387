/** What only the peers of the previous release need. The next release empties this package. */
@NullMarked
package dev.ashlar.protocol.previous;

import org.jspecify.annotations.NullMarked;
