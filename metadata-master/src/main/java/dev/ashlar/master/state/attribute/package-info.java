/** The attributes, extended attributes and access control lists of inodes. */
@NullMarked
package dev.ashlar.master.state.attribute;

import org.jspecify.annotations.NullMarked;
