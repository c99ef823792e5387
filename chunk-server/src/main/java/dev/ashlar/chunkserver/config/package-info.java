/** The settings of a chunk server. */
@NullMarked
package dev.ashlar.chunkserver.config;

import org.jspecify.annotations.NullMarked;
