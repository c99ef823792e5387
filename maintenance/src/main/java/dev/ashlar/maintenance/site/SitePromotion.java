package dev.ashlar.maintenance.site;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.Calls;
import dev.ashlar.protocol.message.ReplicaState;
import dev.ashlar.protocol.message.ReplicaState.Role;
import dev.ashlar.protocol.message.SiteJob;
import dev.ashlar.protocol.message.SiteJob.Member;
import dev.ashlar.replication.internal.Promotion;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Puts the copy of a whole job into use, as of its last complete round. A member stays read-only
 * until it has that state, so the promotion can be repeated after a kill.
 */
public final class SitePromotion {
  private SitePromotion() {}

  public static void promote(SiteAccess site, String name, Consumer<String> notices)
      throws IOException {
    promote(site, name, 0, notices);
  }

  /**
   * @param peerTerm the term of the other site, if that is known
   */
  static void promote(SiteAccess site, String name, long peerTerm, Consumer<String> notices)
      throws IOException {
    SiteJob job = claim(site, name, peerTerm);
    Map<String, ReplicaState> roles = site.roles();
    roles.values().removeIf(state -> !state.role().isReadOnly());
    // A demoted member may be ahead of the round. It stays so, unless a failback has replaced some.
    boolean anyCopy =
        job.members().stream().anyMatch(m -> !m.removed() && is(Role.COPY, roles.get(m.name())));
    List<Member> members = new ArrayList<>(job.members());
    members.sort(Comparator.comparing(member -> is(Role.COPY, roles.get(member.name()))));
    for (Member member : members) {
      ReplicaState state = roles.remove(member.name());
      if (state != null && member.removed()) {
        notices.accept(member.name() + " had left the job, and stays read-only");
      } else if (state != null) {
        Promotion.promoteMember(
            site.side(member.name()),
            anyCopy ? member.round() : null,
            notice -> notices.accept(member.name() + ": " + notice));
      }
    }
    for (String volume : roles.keySet()) {
      if (SiteAccess.isVolume(volume) && job.scope().covers(volume)) {
        notices.accept(
            volume
                + " arrived after the last complete round, and stays read-only. To use it, run 'ashlar promote --volume "
                + volume
                + "'");
      }
    }
    notices.accept(
        "This site has taken over, with the round of "
            + Instant.ofEpochSecond(job.takenMs() / 1_000));
  }

  private static boolean is(Role role, @Nullable ReplicaState state) {
    return state != null && state.role() == role;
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
                + " has no complete round. Promote what has arrived one by one: see 'ashlar replication status "
                + name
                + "'");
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
