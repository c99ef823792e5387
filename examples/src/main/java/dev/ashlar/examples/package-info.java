/** Small programs that use the client library. */
@NullMarked
package dev.ashlar.examples;

import org.jspecify.annotations.NullMarked;
