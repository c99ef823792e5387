/** The records that say which Kubernetes nodes and which mappings may use a volume. */
@NullMarked
package dev.ashlar.volume.attachment;

import org.jspecify.annotations.NullMarked;
