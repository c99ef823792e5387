package dev.ashlar.replication.site;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.names.ReceiveMarker;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.ReplicaState;
import dev.ashlar.protocol.message.SiteJob;
import dev.ashlar.protocol.message.SiteJob.Member;
import dev.ashlar.replication.job.JobEnd;
import dev.ashlar.volume.catalog.VolumeRef;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/**
 * Decides what happens at the second site to a volume that has left a replication job, for example
 * because the source has removed it. The job's <i>members</i> are the directories and volumes that
 * each round of replication sends.
 *
 * <p>The copy of such a volume stays read-only, and in its site's record of the job, until the
 * owner promotes it or it <i>expires</i>: the job's history of rounds no longer reaches back to the
 * time at which the volume left.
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
        // It is no longer a read-only copy: it is gone, or it was promoted. It may have been
        // written
        // to, so the job drops it from the record but does not remove it.
        if (member.removed() && SiteAccess.isVolume(member.name())) {
          if (site.replica(member.name()).hasContent()) {
            notices.accept(
                member.name()
                    + " is no longer a copy, and stays at "
                    + site.address
                    + " until you remove it");
          } else if (state == null) {
            removeLastRound(site, member);
          }
        }
        continue;
      }
      if (!member.removed()) {
        // This is the first round without the member: record the time from which it expires.
        notices.accept(
            member.name()
                + " has left the job. Its copy stays"
                + (SiteAccess.isVolume(member.name()) && job.scope().covers(member.name())
                    ? " as long as the job's history"
                    : ""));
        members.add(member.leftAt(site.world.wallMs()));
      } else if (!job.scope().covers(member.name()) || !expire(site, member, notices)) {
        // A member that the job's scope no longer selects never expires.
        members.add(member);
      }
    }
    return members;
  }

  /** Removes what a job that was killed in {@link #expire} has left of a copy. */
  private static void removeLastRound(SiteAccess site, Member member) throws AshlarException {
    for (String snapshot : List.of(member.round(), ReceiveMarker.NAME)) {
      var _ =
          site.fs
              .guard()
              .named(site.fs.resolve(VolumeFiles.DIRECTORY).attr().inode(), member.name(), 0)
              .attempt(() ->
                  Calls.attempt(
                      () -> site.volumes.remove(new VolumeRef(member.name(), snapshot)),
                      ErrorCode.NOT_FOUND,
                      ErrorCode.PERMISSION));
    }
  }

  /**
   * Removes the copy of a volume, with its snapshots, if it has expired. Returns whether it was
   * removed. The copy of a directory is never removed.
   */
  private static boolean expire(SiteAccess site, Member member, Consumer<String> notices)
      throws IOException {
    try {
      if (!SiteAccess.isVolume(member.name())
          || !JobEnd.expire(
              site.side(member.name()),
              member.leftMs(),
              () -> site.volumes.removeCopy(new VolumeRef(member.name(), "")))) {
        return false;
      }
      removeLastRound(site, member);
    } catch (AshlarException e) { // a volume that is in use must not fail the round
      notices.accept("Cannot remove the expired copy of " + member.name() + ": " + e.getMessage());
      return false;
    }
    notices.accept(
        "Removed the copy of " + member.name() + ", which has dropped out of the job's history");
    return true;
  }
}
