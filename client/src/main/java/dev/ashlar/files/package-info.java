/**
 * Files, trees, snapshots, quotas, locks and watches by path. {@link dev.ashlar.files.AshlarFiles}
 * is the entry point.
 */
@NullMarked
package dev.ashlar.files;

import org.jspecify.annotations.NullMarked;
