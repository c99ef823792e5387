/** An HTTP server that streams bodies to and from a blocking handler. */
@NullMarked
package dev.ashlar.http;

import org.jspecify.annotations.NullMarked;
