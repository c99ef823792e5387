package dev.ashlar.host.setup.machine;

import java.util.List;

/**
 * The precautions that an admin has set up in a cluster.
 *
 * @param notifications whether a target receives the changes of health
 * @param ping whether an outside monitor gets a periodic ping
 * @param snapshotSchedule whether a directory or a volume has one
 * @param secondSite whether the cluster is the source or the copy of a replication
 * @param openBuckets the paths of the S3 buckets that other users can list as directories
 */
public record Safeguards(
    boolean notifications,
    boolean ping,
    boolean snapshotSchedule,
    boolean secondSite,
    List<String> openBuckets) {}
