/** Sets up, checks and retires a host that runs Ashlar under systemd. */
@NullMarked
package dev.ashlar.host.setup;

import org.jspecify.annotations.NullMarked;
