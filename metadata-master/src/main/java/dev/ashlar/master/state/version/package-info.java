/** Makes a file the next version of a key in a bucket, and keeps the one that it replaces. */
@NullMarked
package dev.ashlar.master.state.version;

import org.jspecify.annotations.NullMarked;
