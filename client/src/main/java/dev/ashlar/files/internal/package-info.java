/** What the operations by path share with the command line. Not API. */
@NullMarked
package dev.ashlar.files.internal;

import org.jspecify.annotations.NullMarked;
