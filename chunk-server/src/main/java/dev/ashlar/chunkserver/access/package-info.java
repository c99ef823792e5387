/** Checks the tokens of requests, and keeps the revocations of certificates. */
@NullMarked
package dev.ashlar.chunkserver.access;

import org.jspecify.annotations.NullMarked;
