/**
 * The leader's commands on the cluster itself: servers, disks, groups, backups, alerts and history.
 */
@NullMarked
package dev.ashlar.master.state.cluster;

import org.jspecify.annotations.NullMarked;
