/** The commands for metadata backups, credentials and console logins. */
@NullMarked
package dev.ashlar.host.admin;

import org.jspecify.annotations.NullMarked;
