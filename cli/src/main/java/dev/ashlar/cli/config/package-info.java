/** The syntax of all configuration files: lines, values, paths and addresses. */
@NullMarked
package dev.ashlar.cli.config;

import org.jspecify.annotations.NullMarked;
