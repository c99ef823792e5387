/** Commands on names, directories and attributes. */
@NullMarked
package dev.ashlar.master.state.namespace;

import org.jspecify.annotations.NullMarked;
