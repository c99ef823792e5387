/** Walks, locks and removes whole trees by inode, and checks the limits that apply to them. */
@NullMarked
package dev.ashlar.client.tree;

import org.jspecify.annotations.NullMarked;
