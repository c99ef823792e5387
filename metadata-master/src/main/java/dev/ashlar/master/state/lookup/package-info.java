/**
 * The queries about paths, directories and attributes, which the permissions of queries build on.
 */
@NullMarked
package dev.ashlar.master.state.lookup;

import org.jspecify.annotations.NullMarked;
