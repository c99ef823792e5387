/** Makes this host a server or a client of a new, an existing or a recovered cluster. */
@NullMarked
package dev.ashlar.host.setup.install;

import org.jspecify.annotations.NullMarked;
