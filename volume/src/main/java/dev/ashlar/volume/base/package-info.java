/** The content below a volume's log, as the log's engine sees it. */
@NullMarked
package dev.ashlar.volume.base;

import org.jspecify.annotations.NullMarked;
