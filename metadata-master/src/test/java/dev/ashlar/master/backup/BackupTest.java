package dev.ashlar.master.backup;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.config.MasterConfig;
import dev.ashlar.master.server.MasterServer;
import dev.ashlar.master.store.Applied;
import dev.ashlar.master.store.LmdbStore;
import dev.ashlar.master.store.WriteTxn;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.RecoveryReply.BackupInfo;
import dev.ashlar.protocol.message.RecoveryReply.BackupPage;
import dev.ashlar.protocol.message.RecoveryRequest;
import dev.ashlar.testing.Ports;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("extended")
final class BackupTest {
  @TempDir Path dir;
  private LmdbStore store;
  private BackupSource source;
  private Path file;

  @BeforeEach
  void open() {
    store = new LmdbStore(dir.resolve("store"), 1 << 28);
    source = new BackupSource(store);
    file = dir.resolve("backup");
  }

  @AfterEach
  void close() {
    source.close();
    store.close();
  }

  private void fill(int rows, int valueBytes) {
    try (WriteTxn txn = store.write()) {
      for (int i = 0; i < rows; i++) {
        txn.put(ByteBuffer.allocate(5).put((byte) 1).putInt(i).array(), new byte[valueBytes]);
      }
      txn.setApplied(new Applied(1, store.applied().index() + 1));
      txn.commit();
    }
  }

  private BackupPage page(long number) throws AshlarException {
    return source.read(new RecoveryRequest.ReadBackup(7, number));
  }

  @Test
  void backupIsOneViewDespiteWritesAndRepeatedRequests() throws IOException {
    fill(1000, 1000);
    BackupFile.write(
        file,
        number -> {
          page(number);
          fill(1100, 5);
          return page(number);
        });
    List<Integer> sizes = new ArrayList<>();
    BackupFile.read(
        file, page -> page.rows().forEach(row -> sizes.add(row.value().length)), _ -> {});
    assertEquals(Collections.nCopies(1000, 1000), sizes);
  }

  @Test
  void interruptedBackupKeepsThePreviousFile() throws IOException {
    fill(1000, 1000);
    BackupInfo first = BackupFile.write(file, this::page);
    assertThrows(
        AshlarException.class,
        () ->
            BackupFile.write(
                file, number -> source.read(new RecoveryRequest.ReadBackup(100 + number, number))));
    assertEquals(first, BackupFile.verify(file));
  }

  @Test
  void finishedBackupCanBeReadAgainUnderItsId() throws IOException {
    fill(1000, 1000);
    BackupInfo first = BackupFile.write(file, this::page);
    assertEquals(first, BackupFile.write(file, this::page));
  }

  @Test
  void otherFilesAreNotOverwritten() throws IOException {
    Files.writeString(file, "notes");
    assertThrows(AshlarException.class, () -> BackupFile.write(file, this::page));
    assertEquals("notes", Files.readString(file));
  }

  @Test
  void everyTruncationAndFlippedByteIsDetected() throws IOException {
    fill(3, 4);
    BackupFile.write(file, this::page);
    byte[] good = Files.readAllBytes(file);
    for (int i = 0; i < good.length; i++) {
      byte[] flipped = good.clone();
      flipped[i] ^= 0x10;
      for (byte[] bad : List.of(flipped, Arrays.copyOf(good, i))) {
        Files.write(file, bad);
        assertThrows(AshlarException.class, () -> BackupFile.verify(file));
      }
    }
  }

  @Test
  void failedRestoreCannotStartAndCanBeRepeated() throws IOException {
    fill(3, 4);
    BackupFile.write(file, this::page);
    Path master = dir.resolve("master");
    assertThrows(
        AshlarException.class,
        () -> RecoveredState.restore(Files.createFile(dir.resolve("bad")), master));
    assertThrows(AshlarException.class, () -> RestoredDirectory.pendingBackup(master));
    RecoveredState.restore(file, master);
    assertTrue(RestoredDirectory.pendingBackup(master).contains("log index 0"));
  }

  @Test
  void restoredMasterFormsNoClusterWithAnEmptyOne() throws IOException {
    fill(3, 4);
    BackupFile.write(file, this::page);
    RecoveredState.restore(file, dir.resolve("a"));
    List<MasterConfig.Peer> peers = List.of(peer("a"), peer("b"));
    try (MasterServer a = start(peers, 0);
        MasterServer b = start(peers, 1)) {
      for (MasterServer master : List.of(a, b)) {
        AshlarException e =
            assertThrows(AshlarException.class, () -> master.awaitStarted(Duration.ofSeconds(30)));
        assertTrue(e.getMessage().contains("restore the same backup"), e::getMessage);
      }
    }
  }

  private static MasterConfig.Peer peer(String name) throws IOException {
    return new MasterConfig.Peer(name, "127.0.0.1:" + Ports.free(), "127.0.0.1:" + Ports.free());
  }

  private MasterServer start(List<MasterConfig.Peer> peers, int index) throws AshlarException {
    MasterConfig.Peer me = peers.get(index);
    return MasterServer.start(
        MasterConfig.of(
            me.name(), dir.resolve(me.name()), me.clientAddress(), me.raftAddress(), peers));
  }
}
