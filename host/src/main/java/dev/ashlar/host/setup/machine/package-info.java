/** This host, the effects and requests of the set-up commands, and the plans that order them. */
@NullMarked
package dev.ashlar.host.setup.machine;

import org.jspecify.annotations.NullMarked;
