/** Describes and compares volumes without taking their leases. */
@NullMarked
package dev.ashlar.volume.inspection;

import org.jspecify.annotations.NullMarked;
