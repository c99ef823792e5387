/** The commands that set up, change and retire a host that runs Ashlar under systemd. */
@NullMarked
package dev.ashlar.host.setup;

import org.jspecify.annotations.NullMarked;
