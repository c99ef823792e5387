/** Decides which changes of health become events, and which server sends them to whom. */
@NullMarked
package dev.ashlar.master.alert;

import org.jspecify.annotations.NullMarked;
