/** Parses server settings: configuration files, paths and addresses. */
@NullMarked
package dev.ashlar.host.config;

import org.jspecify.annotations.NullMarked;
