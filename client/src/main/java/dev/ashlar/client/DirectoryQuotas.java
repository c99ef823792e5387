package dev.ashlar.client;

import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.message.TreeRequest;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.NullMarked;

/**
 * The usage and the limits of directory trees. Get this object from {@link
 * AshlarFileSystem#quotas}. Thread-safe.
 *
 * <p>A change that exceeds a quota fails with NO_SPACE, and {@link #isExceeded} tells that from a
 * full cluster.
 */
@NullMarked
public final class DirectoryQuotas {
  private final ClientServices services;

  DirectoryQuotas(ClientServices services) {
    this.services = services;
  }

  /** Whether a quota is the reason for a failure. */
  public static boolean isExceeded(IOException failure) {
    return ErrorReason.QUOTA_EXCEEDED.isCauseOf(failure);
  }

  /**
   * Replaces the limits of a tree. Needs feature level 4, and admin credentials in a secure
   * cluster.
   *
   * @param maxBytes the data in files, without holes; 0 for no limit
   * @param maxFiles files, directories and symbolic links; 0 for no limit
   */
  public void set(long directory, long maxBytes, long maxFiles) throws AshlarException {
    FeatureLevel.require(services.level().current(), FeatureLevel.STEPWISE, "A quota");
    services
        .masters()
        .submit(new TreeCommand.SetQuota(directory, maxBytes, maxFiles), MasterReply.Done.class);
  }

  /** All quotas that the credentials may see. */
  public List<TreeReply.Quota> list() throws AshlarException {
    List<TreeReply.Quota> all = new ArrayList<>();
    for (long next = 0; services.level().atLeast(FeatureLevel.STEPWISE); ) {
      TreeReply.QuotaPage page =
          services.masters().query(new TreeRequest.ListQuotas(next), TreeReply.QuotaPage.class);
      all.addAll(page.quotas());
      next = page.next();
      if (next == 0) {
        break;
      }
    }
    return all;
  }

  /**
   * The totals of a tree and the quotas that limit it, in one request.
   *
   * @param current whether to wait for the queued operations of mounts with write-back
   */
  public TreeReply.TreeUsage usage(long directory, boolean current) throws AshlarException {
    return services.level().recentlyAtLeast(FeatureLevel.STEPWISE)
        ? services
            .masters()
            .query(new TreeRequest.GetTreeUsage(directory, current), TreeReply.TreeUsage.class)
        : new TreeReply.TreeUsage(null, List.of());
  }
}
