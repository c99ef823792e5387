/** {@code ashlar notify}: manages who is told about changes of health. */
@NullMarked
package dev.ashlar.cli.notify;

import org.jspecify.annotations.NullMarked;
