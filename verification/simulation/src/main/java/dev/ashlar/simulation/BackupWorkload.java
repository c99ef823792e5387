package dev.ashlar.simulation;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.master.state.table.BackupPins;
import dev.ashlar.master.state.table.BackupPins.Pin;
import dev.ashlar.master.state.table.ExtentRows.ChunkEntry;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.SnapshotView;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.master.store.WriteTxn;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.RecoveryReply;
import dev.ashlar.protocol.message.RecoveryRequest;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.NullMarked;

/**
 * Takes metadata backups, and shortens or ends their pins. While a pin lasts, every chunk that its
 * backup refers to must stay committed in the same version. {@link Invariants} checks the blocks.
 */
@NullMarked
final class BackupWorkload {
  /** The chunks that each complete backup refers to, by the id of its pin. */
  private final Map<Long, List<ChunkRow>> chunksByPin = new HashMap<>();

  private long lastBackup;

  void step(AshlarFileSystem fs, SimWorld world) throws AshlarException {
    RandomGenerator random = world.random();
    List<RecoveryReply.BackupPin> pins = fs.admin().protection().pins();
    if (pins.size() <= random.nextInt(3)) {
      var _ = backUp(fs, world);
    } else {
      pin(fs, pins.get(random.nextInt(pins.size())), random.nextInt(4) * 10_000L);
    }
  }

  /**
   * Returns whether the backup has a pin, which it lacks before an upgrade and in a full cluster.
   */
  boolean backUp(AshlarFileSystem fs, SimWorld world) throws AshlarException {
    long backup = ++lastBackup;
    List<RecoveryReply.Row> rows = new ArrayList<>();
    RecoveryReply.BackupPage page = null;
    for (int number = 0; page == null || !page.last(); number++) {
      page =
          fs.admin()
              .recovery(
                  new RecoveryRequest.ReadBackup(backup, number), RecoveryReply.BackupPage.class);
      rows.addAll(page.rows());
    }
    world.note("backup " + backup + " is complete");
    try (MemoryStore store = new MemoryStore();
        WriteTxn txn = store.write()) {
      rows.forEach(row -> txn.put(row.key(), row.value()));
      Tables t = SnapshotView.tables(txn);
      Optional<Pin> own =
          BackupPins.all(t).stream().filter(pin -> pin.backup() == backup).findAny();
      own.ifPresent(pin -> chunksByPin.put(pin.id(), referencedChunks(t)));
      return own.isPresent();
    }
  }

  private static List<ChunkRow> referencedChunks(Tables t) {
    return t.all(ChunkEntry.class, Table.CHUNK_INDEX.key()).stream()
        .filter(found -> found.row().references() > 0)
        .map(found -> Objects.requireNonNull(found.row().row()))
        .toList();
  }

  static boolean endAllPins(AshlarFileSystem fs) throws AshlarException {
    for (RecoveryReply.BackupPin pin : fs.admin().protection().pins()) {
      pin(fs, pin, 0);
    }
    return true;
  }

  private static void pin(AshlarFileSystem fs, RecoveryReply.BackupPin pin, long ms)
      throws AshlarException {
    var _ =
        fs.admin()
            .recovery(new RecoveryRequest.PinBackup(pin.backup(), ms), MasterReply.Done.class);
  }

  /** Compares the backups whose pins last with the present metadata. */
  void verify(Tables t) {
    for (Pin pin : BackupPins.all(t)) {
      for (ChunkRow named : chunksByPin.getOrDefault(pin.id(), List.of())) {
        ChunkRow row = t.chunkById(named.group(), named.chunk());
        if (row == null || row.version() != named.version()) {
          throw new Violation(
              "Backup "
                  + pin.backup()
                  + " is pinned, but its chunk "
                  + named.chunk()
                  + (row == null ? " is deleted" : " has another version"));
        }
      }
    }
  }
}
