/** Parses the directories in the settings of servers. */
@NullMarked
package dev.ashlar.host.config;

import org.jspecify.annotations.NullMarked;
