package dev.ashlar.maintenance.site;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.ReplicaState;
import dev.ashlar.protocol.message.SiteJob;
import dev.ashlar.protocol.message.SiteJob.Member;
import dev.ashlar.replication.internal.JobEnd;
import dev.ashlar.volume.VolumeName;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/**
 * Keeps the copies of volumes that have left a job. Such a copy stays read-only, and in its site's
 * record, until it has dropped out of the job's history or the owner promotes it.
 */
final class RemovedVolumes {
  private RemovedVolumes() {}

  /** Returns the members of the next round, and those that have left and that a site still has. */
  static List<Member> update(
      SiteAccess site, SiteJob job, List<Member> next, Consumer<String> notices)
      throws IOException {
    Set<String> names = next.stream().map(Member::name).collect(Collectors.toSet());
    List<Member> left = job.members().stream().filter(m -> !names.contains(m.name())).toList();
    Map<String, ReplicaState> roles = left.isEmpty() ? Map.of() : site.roles();
    List<Member> members = new ArrayList<>(next);
    for (Member member : left) {
      ReplicaState state = roles.get(member.name());
      if (state == null || !state.role().isReadOnly()) {
        // A kill during its expiry has the same result as a promotion: it may have been written to.
        if (member.removed()
            && SiteAccess.isVolume(member.name())
            && site.replica(member.name()).hasContent()) {
          notices.accept(
              member.name()
                  + " is no longer a copy, and stays at "
                  + site.address
                  + " until you remove it");
        }
        continue;
      }
      if (!member.removed()) {
        notices.accept(
            member.name()
                + " has left the job. Its copy stays"
                + (SiteAccess.isVolume(member.name()) && job.scope().covers(member.name())
                    ? " as long as the job's history"
                    : ""));
        members.add(member.leftAt(site.world.wallMs()));
      } else if (!job.scope().covers(member.name()) || !expire(site, member, notices)) {
        members.add(member);
      }
    }
    return members;
  }

  /** Only for volumes that the source has removed. What the scope leaves out stays. */
  private static boolean expire(SiteAccess site, Member member, Consumer<String> notices)
      throws IOException {
    try {
      if (!SiteAccess.isVolume(member.name())
          || !JobEnd.expire(site.side(member.name()), member.leftMs())) {
        return false;
      }
      site.volumes.remove(new VolumeName(member.name(), ""));
    } catch (AshlarException e) { // a volume that is in use must not fail the round
      notices.accept("Cannot remove the expired copy of " + member.name() + ": " + e.getMessage());
      return false;
    }
    notices.accept(
        "Removed the copy of " + member.name() + ", which has dropped out of the job's history");
    return true;
  }
}
