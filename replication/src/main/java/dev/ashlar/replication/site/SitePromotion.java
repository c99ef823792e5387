package dev.ashlar.replication.site;

import dev.ashlar.client.transfer.Replica;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.names.ReceiveMarker;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.message.ReplicaState;
import dev.ashlar.protocol.message.ReplicaState.Role;
import dev.ashlar.protocol.message.SiteJob;
import dev.ashlar.protocol.message.SiteJob.Member;
import dev.ashlar.replication.job.Promotion;
import dev.ashlar.volume.catalog.VolumeRef;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/**
 * Fails a replication job over to its second site: puts the read-only copies there into use, as of
 * the last complete <i>round</i> (one transfer of all of them). Each <i>member</i>, a directory or
 * a volume of the job, stays read-only until it has that state, so the promotion can be repeated
 * after a kill.
 */
public final class SitePromotion {
  private SitePromotion() {}

  public static void promote(SiteAccess site, String name, Consumer<String> notices)
      throws IOException {
    promote(site, name, 0, true, notices);
  }

  /**
   * @param peerTerm the term of the other site, if that is known
   * @param isLocal whether the user runs the command at this site, and not at the other one
   */
  static void promote(
      SiteAccess site, String name, long peerTerm, boolean isLocal, Consumer<String> notices)
      throws IOException {
    SiteJob job = claim(site, name, peerTerm);
    Map<String, ReplicaState> roles = site.roles();
    roles.values().removeIf(state -> !state.role().isReadOnly());
    List<String> missing = new ArrayList<>();
    for (Member member : job.members()) {
      ReplicaState state = roles.remove(member.name());
      if (member.removed()) {
        if (state != null) {
          notices.accept(member.name() + " had left the job, and stays read-only");
        }
      } else if (state != null) {
        // Until a failback begins, a site that was in use keeps its writes since the round.
        Promotion.promoteMember(
            site.side(member.name()),
            job.received() ? member.round() : null,
            notice -> notices.accept(member.name() + ": " + notice));
      } else if (job.received() && !finish(site, member)) {
        missing.add(member.name());
      }
    }
    for (ReplicaState state : roles.values()) {
      if (job.covers(state) && state.role() == Role.DEMOTED) { // it was never sent
        Promotion.promoteMember(site.side(state.name()), null, notices);
      } else if (job.covers(state)) {
        notices.accept(
            "%s arrived after the last complete round, and stays read-only. To use it, run %s"
                .formatted(state.name(), state.promoteCommand(FeatureLevel.LATEST)));
      }
    }
    if (job.received()) {
      var _ = site.store(site.require(name).withReceived(false));
    }
    notices.accept(
        (isLocal ? "This site" : "The site at " + site.address)
            + " has taken over, with the round of "
            + Instant.ofEpochSecond(job.takenMs() / 1_000));
    if (!missing.isEmpty()) {
      throw new AshlarException(
          ErrorCode.NOT_FOUND,
          "Everything else is promoted, but "
              + String.join(", ", missing)
              + " has been renamed or removed at this site: find it with 'ashlar replication list', and run 'ashlar promote' for it");
    }
  }

  /** Tidies up a member that an interrupted promotion has done. Returns false if it is gone. */
  private static boolean finish(SiteAccess site, Member member) throws IOException {
    Replica replica = site.replica(member.name());
    if (SiteAccess.isVolume(member.name())) {
      var _ =
          Calls.attempt(
              () -> site.volumes.remove(new VolumeRef(member.name(), ReceiveMarker.NAME)),
              ErrorCode.NOT_FOUND);
    }
    return replica.snapshots().stream().anyMatch(point -> point.name().equals(member.round()));
  }

  /** Keeps a running round from completing, and returns the record that counts from then on. */
  private static SiteJob claim(SiteAccess site, String name, long peerTerm) throws AshlarException {
    while (true) {
      SiteJob job = site.require(name);
      if (job.isInUse()) {
        return job;
      }
      if (job.takenMs() == 0) {
        throw new AshlarException(
            ErrorCode.CONFLICT,
            "Job "
                + name
                + " has no complete round. Promote what has arrived one by one: see "
                + ShellWords.command("ashlar replication status %s", name));
      }
      SiteJob claimed =
          Calls.orNull(
              () -> site.store(job.withRole(Role.PROMOTED, Math.max(job.term(), peerTerm) + 1)),
              ErrorCode.CONFLICT);
      if (claimed != null) {
        return claimed;
      }
    }
  }
}
