package dev.ashlar.maintenance.site;

import dev.ashlar.protocol.message.ReplicaState;
import dev.ashlar.protocol.message.SiteJob;
import dev.ashlar.protocol.message.SiteJob.Member;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/**
 * Keeps the copies of volumes that have left a job. Such a copy stays read-only, and in the job's
 * record, until the owner promotes it or ends its replication.
 */
final class RemovedVolumes {
  private RemovedVolumes() {}

  /**
   * Returns the members of the last round that the next one lacks, and that the copy still has.
   *
   * @param names the members of the next round
   */
  static List<Member> update(
      SiteAccess site, SiteJob copy, List<String> names, Consumer<String> notices)
      throws IOException {
    List<Member> left = copy.members().stream().filter(m -> !names.contains(m.name())).toList();
    if (left.isEmpty()) {
      return List.of();
    }
    Map<String, ReplicaState> roles = site.roles();
    List<Member> kept = new ArrayList<>();
    for (Member member : left) {
      if (!member.removed()) {
        site.release(List.of(member));
        notices.accept(member.name() + " has left the job. Its copy keeps its history");
      }
      if (roles.containsKey(member.name()) && roles.get(member.name()).role().isReadOnly()) {
        kept.add(
            new Member(
                member.directory(), member.volume(), member.round(), member.takenMs(), true));
      }
    }
    return kept;
  }
}
