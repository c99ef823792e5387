/** The checks and the advice of {@code ashlar doctor}. */
@NullMarked
package dev.ashlar.host.setup.doctor;

import org.jspecify.annotations.NullMarked;
