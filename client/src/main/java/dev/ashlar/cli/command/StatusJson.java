package dev.ashlar.cli.command;

import dev.ashlar.protocol.DiskName;
import dev.ashlar.protocol.message.ClusterStatus;
import java.util.Arrays;
import java.util.List;

/**
 * The output of {@code status --json}. Each random 64-bit id also appears as a hexadecimal string,
 * because tools such as jq round large numbers.
 */
record StatusJson(
    long cluster,
    String clusterHex,
    String policy,
    String answeredBy,
    String leader,
    long term,
    HealthView health,
    List<ClusterStatus.Master> masters,
    List<ClusterStatus.Server> servers,
    List<Disk> disks,
    List<Group> groups,
    ClusterStatus.Redundancy redundancy,
    ClusterStatus.Rebuild rebuild,
    long files,
    long directories,
    long dataBytes) {

  record Disk(
      long id,
      String idHex,
      String server,
      String path,
      String state,
      long capacityBytes,
      long usedBytes,
      long freeBytes,
      long blocks,
      String error) {
    static Disk of(ClusterStatus.Disk d) {
      return new Disk(
          d.id(),
          DiskName.id(d.id()),
          d.server(),
          d.path(),
          d.state(),
          d.capacityBytes(),
          d.usedBytes(),
          d.freeBytes(),
          d.blocks(),
          d.error());
    }
  }

  record Group(
      long id,
      String policy,
      long epoch,
      long[] disks,
      List<String> disksHex,
      long[] replacements,
      List<String> replacementsHex,
      int missing,
      int crowded,
      long chunks) {
    static Group of(ClusterStatus.Group g) {
      return new Group(
          g.id(),
          g.policy(),
          g.epoch(),
          g.disks(),
          hex(g.disks()),
          g.replacements(),
          hex(g.replacements()),
          g.missing(),
          g.crowded(),
          g.chunks());
    }

    private static List<String> hex(long[] disks) {
      return Arrays.stream(disks).mapToObj(disk -> disk == 0 ? "" : DiskName.id(disk)).toList();
    }
  }

  static StatusJson of(ClusterStatus s, HealthView health) {
    return new StatusJson(
        s.cluster(),
        Long.toHexString(s.cluster()),
        s.policy(),
        s.answeredBy(),
        s.leader(),
        s.term(),
        health,
        s.masters(),
        s.servers(),
        s.disks().stream().map(Disk::of).toList(),
        s.groups().stream().map(Group::of).toList(),
        s.redundancy(),
        s.rebuild(),
        s.files(),
        s.directories(),
        s.dataBytes());
  }
}
