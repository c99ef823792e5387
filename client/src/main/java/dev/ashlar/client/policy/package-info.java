/** Reads, checks and changes the redundancy policies of files and of the cluster. */
@NullMarked
package dev.ashlar.client.policy;

import org.jspecify.annotations.NullMarked;
