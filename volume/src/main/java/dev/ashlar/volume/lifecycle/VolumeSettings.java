package dev.ashlar.volume.lifecycle;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.message.VolumeCommand;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.volume.attachment.Leases;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.lease.LeaseSource;
import dev.ashlar.volume.previous.LogAttributes;
import java.util.regex.Pattern;

/** Changes the settings of volumes. Thread-safe. */
public record VolumeSettings(Leases leases) {
  private static final Pattern MANAGER = Pattern.compile("[\\w.:/+@-]{1,200}");
  private static final int ATTEMPTS = 5;

  @FunctionalInterface
  private interface Change {
    VolumeRow.Settings apply(VolumeRow.Settings present) throws AshlarException;
  }

  private void change(VolumeRef name, long log, Change change) throws AshlarException {
    name.requireVolume();
    Catalog catalog = leases.catalog();
    var _ =
        Retry.times(
            ATTEMPTS,
            e ->
                (e.code() == ErrorCode.CONFLICT || e.code() == ErrorCode.EXISTS)
                    && e.reason() != ErrorReason.TARGET_CHANGED,
            Calls.asCall(() -> {
              VolumeRow row =
                  catalog.hasRows()
                      ? catalog.requireRow(name, log).row()
                      : catalog.describe(name, log);
              VolumeRow.Settings next = change.apply(row.settings());
              if (row.id() == 0) {
                new LogAttributes(catalog.fs, log).configure(row.settings(), next);
              } else if (!next.equals(row.settings())) {
                var _ =
                    leases.await(
                        log,
                        LeaseSource.DETACH_WAIT,
                        () ->
                            catalog.change(
                                new VolumeCommand.ConfigureVolume(
                                    row.id(), log, row.settings(), next)));
              }
            }));
  }

  /** Asks the writer of a volume to grow it. A size of 0 withdraws the request. */
  void requestSize(VolumeRef name, long log, long bytes) throws AshlarException {
    change(name, log, old -> new VolumeRow.Settings(old.manager(), old.sharedWriting(), bytes));
  }

  /** Decides whether several clients of NBD gateways may write a volume. It must be unused. */
  public void setSharedWriting(VolumeRef name, boolean shared) throws AshlarException {
    change(
        name,
        leases.catalog().get(name).inode(),
        old -> new VolumeRow.Settings(old.manager(), shared, old.requestedBytes()));
  }

  /** Fails with INVALID unless a text can name a manager. */
  public static void checkManager(String manager) throws AshlarException {
    if (!MANAGER.matcher(manager).matches()) {
      throw new AshlarException(
          ErrorCode.INVALID,
          "The name of a manager has 1 to 200 ASCII letters, digits and _ . : / + @ -");
    }
  }

  /**
   * Records which program manages a volume, so that several can share a cluster without removing
   * each other's volumes. It prevents mistakes, and is no access control. Fails with PERMISSION if
   * the volume has another manager.
   */
  public void assign(VolumeRef name, long log, String manager) throws AshlarException {
    checkManager(manager);
    change(
        name,
        log,
        old -> {
          if (!old.manager().isEmpty()) {
            requireEqual(name, old.manager(), manager);
          }
          return new VolumeRow.Settings(manager, old.sharedWriting(), old.requestedBytes());
        });
  }

  public void unassign(VolumeRef name) throws AshlarException {
    change(
        name,
        leases.catalog().get(name).inode(),
        old -> new VolumeRow.Settings("", old.sharedWriting(), old.requestedBytes()));
  }

  /** Fails with PERMISSION unless a volume is assigned to this manager. */
  public void requireManager(VolumeRef name, long log, String manager) throws AshlarException {
    String present = leases.catalog().describe(name, log).settings().manager();
    if (present.isEmpty()) {
      throw new AshlarException(
          ErrorCode.PERMISSION,
          "%s has no manager, so another program may use it. If it belongs to this one, run %s"
              .formatted(
                  name.title(), ShellWords.command("ashlar volume assign %s %s", name, manager)));
    }
    requireEqual(name, present, manager);
  }

  private static void requireEqual(VolumeRef name, String present, String manager)
      throws AshlarException {
    if (!present.equals(manager)) {
      throw new AshlarException(
          ErrorCode.PERMISSION,
          "%s is managed by %s, not by %s. If that no longer uses it, run %s"
              .formatted(
                  name.title(),
                  present,
                  manager,
                  ShellWords.command("ashlar volume unassign %s", name)));
    }
  }
}
