/** An authenticated request, the rights of its sender, and its response. */
@NullMarked
package dev.ashlar.s3.request;

import org.jspecify.annotations.NullMarked;
