/** What the commands that run a server share: its metrics endpoint, and the consent to listen. */
@NullMarked
package dev.ashlar.cli.gateway;

import org.jspecify.annotations.NullMarked;
