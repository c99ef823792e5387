/** The commands that manage masters, servers and disks. */
@NullMarked
package dev.ashlar.cli.admin;

import org.jspecify.annotations.NullMarked;
