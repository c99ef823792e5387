/** The commands that run one master or one chunk server in the foreground. */
@NullMarked
package dev.ashlar.host.server;

import org.jspecify.annotations.NullMarked;
