package dev.ashlar.client;

import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.message.TreeRequest;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/**
 * The usage and the limits of directory trees. Get this object from {@link
 * AshlarFileSystem#quotas}. Thread-safe.
 *
 * <p>A change that exceeds a quota fails with NO_SPACE, and {@link #isExceeded} tells that from a
 * full cluster.
 */
public final class DirectoryQuotas {
  private final ClientServices services;

  DirectoryQuotas(ClientServices services) {
    this.services = services;
  }

  /** Whether a quota is the reason for a failure. */
  public static boolean isExceeded(IOException failure) {
    return AshlarException.hasReason(failure, ErrorReason.QUOTA_EXCEEDED);
  }

  /**
   * Replaces the limits of a tree. Needs admin credentials in a secure cluster.
   *
   * @param maxBytes the data in files, without holes; 0 for no limit
   * @param maxFiles files, directories and symbolic links; 0 for no limit
   */
  public void set(long directory, long maxBytes, long maxFiles) throws AshlarException {
    services.masters().run(new TreeCommand.SetQuota(directory, maxBytes, maxFiles));
  }

  /** Like {@link #set}, for a quota that a copy takes over from its source. */
  public void setReplicated(long directory, long maxBytes, long maxFiles) throws AshlarException {
    services.masters().run(new TreeCommand.SetReplicatedQuota(directory, maxBytes, maxFiles));
  }

  /** Removes such a quota, and no other. Any credentials without limits may do that. */
  public void liftReplicated(long directory) throws AshlarException {
    services.masters().run(new TreeCommand.LiftReplicatedQuota(directory));
  }

  /** All quotas that the credentials may see. */
  public List<TreeReply.Quota> list() throws AshlarException {
    List<TreeReply.Quota> all = new ArrayList<>();
    long next = 0;
    do {
      TreeReply.QuotaPage page =
          services.masters().query(new TreeRequest.ListQuotas(next), TreeReply.QuotaPage.class);
      all.addAll(page.quotas());
      next = page.next();
    } while (next != 0);
    return all;
  }

  /**
   * For each quota, returns the usage that is charged to it but is not in the files of its tree.
   */
  public List<TreeReply.PendingUsage> pending(List<TreeReply.Quota> quotas) throws AshlarException {
    List<TreeReply.PendingUsage> all = new ArrayList<>();
    while (all.size() < quotas.size()) {
      long[] page =
          quotas.stream()
              .skip(all.size())
              .limit(TreeRequest.PAGE)
              .mapToLong(TreeReply.Quota::directory)
              .toArray();
      all.addAll(
          services
              .masters()
              .query(new TreeRequest.GetPendingUsage(page), TreeReply.PendingPage.class)
              .usage());
    }
    return all;
  }

  /**
   * Lets this client exceed the quotas in a tree by these amounts while it rebuilds the tree, until
   * it calls this with zeros or ends. Needs credentials without a uid. With credentials for one
   * path, the tree can grow to twice a quota at most.
   */
  public void overdraw(long directory, long bytes, long files) throws AshlarException {
    services.masters().run(new TreeCommand.Overdraw(directory, bytes, files));
  }

  /**
   * The totals of a tree and the quotas that limit it, in one request.
   *
   * @param current whether to wait for the queued operations of mounts with write-back
   */
  public TreeReply.TreeUsage usage(long directory, boolean current) throws AshlarException {
    return services
        .masters()
        .query(new TreeRequest.GetTreeUsage(directory, current), TreeReply.TreeUsage.class);
  }
}
