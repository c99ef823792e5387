/** Buckets and objects as the cluster stores them, and the conditions that requests put on them. */
@NullMarked
package dev.ashlar.s3.storage;

import org.jspecify.annotations.NullMarked;
