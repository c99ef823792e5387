/** The operations on the settings of buckets and objects, and their enforcement. */
@NullMarked
package dev.ashlar.s3.settings;

import org.jspecify.annotations.NullMarked;
