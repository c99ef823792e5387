/** The settings and the identity with which a master runs. */
@NullMarked
package dev.ashlar.master.config;

import org.jspecify.annotations.NullMarked;
