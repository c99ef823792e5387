/**
 * The S3 gateway: it accepts requests, and routes them to their operations. It is not part of the
 * library.
 */
@NullMarked
package dev.ashlar.s3;

import org.jspecify.annotations.NullMarked;
