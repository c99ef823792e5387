package dev.ashlar.volume.lease;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.WriterId;
import dev.ashlar.volume.catalog.WriterToken;
import org.jspecify.annotations.Nullable;

/**
 * The role in which a process takes the leases of volumes.
 *
 * @param process describes the process to others while it writes a volume
 * @param endpoint the socket of a gateway, otherwise {@link GatewayEndpoint#NONE}
 * @param claim null unless the process writes for a movable mapping
 */
public record WriterRole(String process, GatewayEndpoint endpoint, @Nullable Claim claim) {
  /** The background cleaner. It changes no content, and every other writer may break its lease. */
  public static final WriterRole CLEANER = of(WriterToken.CLEANER);

  public static WriterRole of(String process) {
    return new WriterRole(process, GatewayEndpoint.NONE, null);
  }

  public WriterRole listeningAt(GatewayEndpoint bound) {
    return new WriterRole(process, bound, claim);
  }

  public WriterRole claiming(Claim own) {
    return new WriterRole(process, endpoint, own);
  }

  /** Whether this writer may break the lease of a holder at once. */
  boolean outranks(WriterToken holder) {
    return endpoint.isDeadPredecessor(holder) || (holder.isCleaner() && !isCleaner());
  }

  /** The token for a new lease of a log. The cleaner's token keeps the id of the last writer. */
  WriterToken newToken(Catalog catalog, long inode) throws AshlarException {
    String detail =
        isCleaner() ? catalog.writerToken(inode).lastWriter().toString() : endpoint.detail();
    WriterId.Kind kind = claim == null ? WriterId.Kind.ORDINARY : WriterId.Kind.MOVABLE;
    return new WriterToken(
        new WriterId(kind, endpoint.socket(), catalog.newToken()), detail, process);
  }

  private boolean isCleaner() {
    return process.equals(WriterToken.CLEANER);
  }
}
