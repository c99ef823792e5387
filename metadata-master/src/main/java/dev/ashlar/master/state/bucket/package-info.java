/** The state of S3 buckets: their settings, the versions of a key, and the locks of objects. */
@NullMarked
package dev.ashlar.master.state.bucket;

import org.jspecify.annotations.NullMarked;
