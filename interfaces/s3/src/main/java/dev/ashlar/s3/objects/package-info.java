/** The operations that create, list, read and delete buckets, objects and uploads. */
@NullMarked
package dev.ashlar.s3.objects;

import org.jspecify.annotations.NullMarked;
