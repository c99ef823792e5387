/** The life of an inode: its names, its write lease and its deletion. */
@NullMarked
package dev.ashlar.master.state.file;

import org.jspecify.annotations.NullMarked;
