/** Deterministic access control: file permissions, session owners and revocations. */
@NullMarked
package dev.ashlar.master.state.access;

import org.jspecify.annotations.NullMarked;
