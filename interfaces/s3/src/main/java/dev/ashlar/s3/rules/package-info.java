/** The documents with the rules of a bucket, and what they decide. */
@NullMarked
package dev.ashlar.s3.rules;

import org.jspecify.annotations.NullMarked;
