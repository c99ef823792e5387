package dev.ashlar.replication.site;

import dev.ashlar.client.transfer.Replica;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.replication.job.JobEnd;
import dev.ashlar.replication.job.JobSettings;
import dev.ashlar.replication.job.Promotion;
import dev.ashlar.replication.job.ReplicationJob;
import java.io.IOException;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * A job for one directory or volume. It needs no record beside the holds of its member: the log
 * entry that holds a round completes it, and the role of the member is that of the job. For one
 * thread.
 */
public final class OneMemberJob {
  private final SiteAccess from;
  private final String name;
  private final SiteAccess to;
  private final String copy;
  private final SiteReplication.Listener listener;
  private final ReplicationJob member;

  /**
   * @param copy the name of the member at the other site, which may be the same cluster
   */
  public OneMemberJob(
      SiteAccess from, String name, SiteAccess to, String copy, SiteReplication.Listener listener)
      throws AshlarException {
    if (from.cluster == to.cluster && (contains(name, copy) || contains(copy, name))) {
      throw new AshlarException(
          ErrorCode.INVALID,
          "The copy would overlap its source: give another cluster with --to, or another name with --as");
    }
    this.from = from;
    this.name = name;
    this.to = to;
    this.copy = copy;
    this.listener = listener;
    member = from.member(name, to, copy, listener::progress, listener::notice);
  }

  private static boolean contains(String outer, String inner) {
    return outer.equals("/") || (inner + "/").startsWith(outer + "/");
  }

  /** The newest snapshot of the source that the copy has. */
  public Optional<Replica.Point> lastRound() throws IOException {
    return member.newestCommon();
  }

  /** See {@link ReplicationJob#round}. */
  public Replica.Point round(JobSettings.Options options, boolean force, boolean thorough)
      throws IOException {
    Replica.Point round = member.round(options, force, thorough);
    listener.lacks(member.missingLocks());
    from.copySchedule(name, to, copy);
    return round;
  }

  /**
   * Ends the job at both sites.
   *
   * @param keep the number of rounds that stay on the copy; null for all
   */
  public void end(@Nullable Integer keep) throws IOException {
    Promotion.requireNoMember(member.from());
    Promotion.requireNoMember(member.to());
    JobEnd.end(member.from(), member.to(), keep, listener::notice);
  }
}
