/** The background work that applies lifecycle rules, and aborts idle uploads. */
@NullMarked
package dev.ashlar.s3.expiry;

import org.jspecify.annotations.NullMarked;
