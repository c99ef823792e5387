package dev.ashlar.volume.previous;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Guard;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.names.OutgrownPolicies;
import dev.ashlar.protocol.internal.names.ReceiveMarker;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.AttachmentCommand;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.VolumeCommand;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.lease.Draft;
import dev.ashlar.volume.lease.Holder;
import dev.ashlar.volume.lease.Lease;
import dev.ashlar.volume.lease.LeasedLog;
import dev.ashlar.volume.migration.OldAttributes;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A draft while the cluster is at the level of 0.7.0: a file with a temporary name, or with that of
 * the marker of a transfer. It reaches only the store that its volume has links to.
 */
public final class FileDraft implements Draft {
  /** On a marker: the transfer, and the offset below which all of it is durable. */
  private static final String POSITION = "received";

  private static final List<String> KEPT_ATTRIBUTES =
      List.of(
          VolumeFiles.ATTRIBUTE_PREFIX + OldAttributes.ORIGIN,
          VolumeFiles.ATTRIBUTE_PREFIX + OldAttributes.MANAGER,
          OutgrownPolicies.CHOSEN_XATTR);

  private final Holder holder;
  private final Catalog catalog;
  private final AshlarFileSystem fs;
  private final VolumeRef name;
  private final String entry;
  private final long directory;
  private final long log;

  private FileDraft(Holder holder, VolumeRef name, String entry, long log) throws AshlarException {
    this.holder = holder;
    this.name = name;
    this.entry = entry;
    this.log = log;
    catalog = holder.catalog();
    fs = catalog.fs;
    directory = catalog.directory();
  }

  /**
   * @param source a log of the same volume that the draft is a copy of; 0 for none
   */
  public static Draft create(Holder holder, VolumeCommand.Spec spec, long source, boolean receives)
      throws AshlarException {
    Catalog catalog = holder.catalog();
    VolumeRef name = new VolumeRef(spec.name(), "");
    long directory = catalog.directory();
    String entry = receives ? marker(name).toString() : temporaryName(catalog, name);
    Calls.attempt(() -> catalog.fs.unlink(directory, entry), ErrorCode.NOT_FOUND);
    long log =
        source == 0
            ? catalog.fs.mknod(directory, entry, 0600, spec.policy()).inode()
            : copy(catalog, source, entry);
    if (source != 0 && !spec.policy().isEmpty()) {
      var _ = catalog.fs.setPolicy(log, spec.policy());
    } else if (!spec.policy().isEmpty()) {
      catalog.fs.setxattr(log, OutgrownPolicies.CHOSEN_XATTR, new byte[] {1}, false, false);
    }
    if (!spec.manager().isEmpty()) {
      new LogAttributes(catalog.fs, log).set(OldAttributes.MANAGER, spec.manager());
    }
    return new FileDraft(holder, name, entry, log);
  }

  /** The draft of an interrupted transfer. */
  public static Draft resume(Holder holder, VolumeRef name, long marker) throws AshlarException {
    return new FileDraft(holder, name, marker(name).toString(), marker);
  }

  public static VolumeRow.Transfer position(AshlarFileSystem fs, long marker)
      throws AshlarException {
    return new LogAttributes(fs, marker)
        .get(POSITION)
        .map(text -> text.split(" ", -1))
        .map(parts -> new VolumeRow.Transfer(Long.parseLong(parts[0]), Long.parseLong(parts[1])))
        .orElse(VolumeRow.Transfer.NONE);
  }

  private static VolumeRef marker(VolumeRef name) {
    return new VolumeRef(name.volume(), ReceiveMarker.NAME);
  }

  private static String temporaryName(Catalog catalog, VolumeRef name) {
    return VolumeFiles.temporaryPrefix(name.volume()) + LogAttributes.newToken(catalog.world);
  }

  private static long copy(Catalog catalog, long source, String entry) throws AshlarException {
    return catalog
        .fs
        .cloneFile(
            source,
            catalog.directory(),
            entry,
            StageOptions.DEFAULT.withMode(0600).withReplace(false))
        .inode();
  }

  @Override
  public long log() {
    return log;
  }

  @Override
  public Lease acquire(AttachmentCommand.Purpose purpose) throws AshlarException {
    return new TokenLeases(holder, name, log).acquire(purpose);
  }

  @Override
  public void saveTransfer(VolumeRow.Transfer transfer) throws AshlarException {
    new LogAttributes(fs, log).set(POSITION, transfer.id() + " " + transfer.offset());
  }

  /**
   * A marker becomes the received snapshot, because the masters admit the volume's new log only
   * while it is leased.
   */
  @Override
  public void publish(
      @Nullable LeasedLog replaced,
      VolumeCommand.@Nullable Keep keep,
      VolumeCommand.@Nullable Received received)
      throws AshlarException {
    Guard own = fs.guard().named(directory, entry, log);
    Guard guard = replaced == null ? own : replaced.guard(name).named(directory, entry, log);
    if (keep != null && replaced != null) {
      long kept =
          guard
              .call(() ->
                  catalog.freeze(
                      List.of(
                          new ExtentCommand.Freeze.File(
                              replaced.inode(), name + "@" + keep.name()))))
              .getFirst()
              .inode();
      if (keep.safety()) {
        new LogAttributes(fs, kept).set(OldAttributes.SAFETY, "");
      }
    }
    String successorName = received == null ? entry : temporaryName(catalog, name);
    long successor = received == null ? log : copy(catalog, log, successorName);
    for (String attribute : replaced == null ? List.<String>of() : KEPT_ATTRIBUTES) {
      Calls.attempt(
          () ->
              fs.setxattr(
                  successor,
                  attribute,
                  fs.getxattr(Objects.requireNonNull(replaced).inode(), attribute),
                  false,
                  false),
          ErrorCode.NO_ATTRIBUTE);
    }
    guard.run(() ->
        fs.rename(directory, successorName, directory, name.toString(), replaced == null, false));
    if (received != null) {
      LogAttributes snapshot = new LogAttributes(fs, log);
      snapshot.set("receiver-level", FeatureLevel.LATEST); // 0.7.0 gives a copy no store without it
      snapshot.set(OldAttributes.GUID, received.guid());
      snapshot.set(OldAttributes.RECEIVED_AT, fs.getattr(log).changedNs());
      own.run(
          () -> fs.rename(directory, entry, directory, name + "@" + received.name(), true, false));
    }
  }

  @Override
  public void discard() throws AshlarException {
    var _ = fs.guard().named(directory, entry, log).attempt(() -> fs.unlink(directory, entry));
  }
}
