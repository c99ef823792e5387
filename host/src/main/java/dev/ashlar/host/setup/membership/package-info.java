/** The cluster that a host belongs to: its voters, its policy, invitations and credentials. */
@NullMarked
package dev.ashlar.host.setup.membership;

import org.jspecify.annotations.NullMarked;
