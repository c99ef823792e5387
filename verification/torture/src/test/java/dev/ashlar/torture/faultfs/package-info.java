/** Tests of the fault-injecting file system. */
@NullMarked
package dev.ashlar.torture.faultfs;

import org.jspecify.annotations.NullMarked;
