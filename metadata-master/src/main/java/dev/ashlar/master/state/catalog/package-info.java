/** The rows of volumes, their snapshots, their stores and their attachments. */
@NullMarked
package dev.ashlar.master.state.catalog;

import org.jspecify.annotations.NullMarked;
