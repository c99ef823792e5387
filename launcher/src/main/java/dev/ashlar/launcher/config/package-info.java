/** Reads server settings as people write them: files, paths and addresses. */
@NullMarked
package dev.ashlar.launcher.config;

import org.jspecify.annotations.NullMarked;
