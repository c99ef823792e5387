package dev.ashlar.master.backup;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.state.table.SnapshotView;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.master.store.ReadTxn;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.archive.ArchiveCatalog;
import dev.ashlar.protocol.internal.archive.ArchiveCopy;
import dev.ashlar.protocol.internal.archive.ArchiveDisks;
import dev.ashlar.protocol.internal.archive.ArchiveReader;
import dev.ashlar.protocol.message.ArchiveRequest;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.rpc.RpcReply;
import io.netty.buffer.Unpooled;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Reads an archive that release 0.7.0 wrote: a base of an empty cluster, and a log with three
 * names.
 */
final class ArchiveFormatTest {
  private static final Path FIXTURE = Path.of("src/test/resources/compat/archive-1");
  private static final long LAST_INDEX = 0x6a;

  /** Two disks, each with a copy of every file. */
  private final Map<Long, Map<String, byte[]>> disks =
      Map.of(1L, new TreeMap<>(), 2L, new TreeMap<>());

  private final ArchiveDisks archive =
      new ArchiveDisks(
          RealWorld.INSTANCE, (_, request, _, _) -> answer((ArchiveRequest) request), _ -> "");

  @BeforeEach
  void load() throws IOException {
    try (Stream<Path> files = Files.list(FIXTURE)) {
      for (Path file : files.toList()) {
        for (Map<String, byte[]> disk : disks.values()) {
          disk.put(file.getFileName().toString(), Files.readAllBytes(file));
        }
      }
    }
  }

  private CompletableFuture<RpcReply> answer(ArchiveRequest request) {
    Map<String, byte[]> files = disks.get(request.disk());
    return CompletableFuture.completedFuture(
        request instanceof ArchiveRequest.ReadArchive read
            ? new RpcReply(
                new ChunkReply.ArchiveDone(), Unpooled.wrappedBuffer(files.get(read.name())))
            : new RpcReply(
                new ChunkReply.ArchiveFiles(
                    1,
                    files.entrySet().stream()
                        .map(file ->
                            new ChunkReply.ArchiveFiles.Entry(
                                file.getKey(), file.getValue().length))
                        .toList()),
                Unpooled.EMPTY_BUFFER));
  }

  private ArchiveCatalog catalog() {
    return new ArchiveCatalog(archive.list(disks.keySet(), (_, _) -> {}));
  }

  private MemoryStore restore() throws IOException {
    MemoryStore store = new MemoryStore();
    var _ =
        new ArchiveReader(archive, catalog()).read(catalog().bases().getFirst(), new Replay(store));
    return store;
  }

  private String nameOf(String kind) {
    return disks.get(1L).keySet().stream()
        .filter(name -> name.startsWith(kind))
        .findFirst()
        .orElseThrow();
  }

  private static void assertComplete(MemoryStore store) {
    assertEquals(LAST_INDEX, store.applied().index());
    try (ReadTxn txn = store.read()) {
      Tables t = SnapshotView.tables(txn);
      assertEquals(
          6, t.inode(t.entry(t.entry(Attr.ROOT, "first").inode(), "file").inode()).attr().size());
      assertNotNull(t.entry(Attr.ROOT, "last"));
    }
  }

  @Test
  void restoresTheBaseAndTheLog() throws IOException {
    assertComplete(restore());
  }

  @Test
  void damageToOneCopyOfEachFrameLosesNothing() throws IOException {
    byte[] first = disks.get(1L).get(nameOf("log"));
    byte[] second = disks.get(2L).get(nameOf("log"));
    second[second.length - 1] ^= 1;
    disks.get(1L).get(nameOf("base"))[100] ^= 1;
    for (int at = 0; at < first.length / 2; at += 37) {
      first[at] ^= 1;
      assertComplete(restore());
      first[at] ^= 1;
    }
  }

  @Test
  void tornLogRestoresAnEarlierState() throws IOException {
    byte[] whole = disks.get(1L).get(nameOf("log"));
    Set<Long> reached = new TreeSet<>();
    for (int length = 0; length < whole.length; length += 29) {
      for (Map<String, byte[]> disk : disks.values()) {
        disk.put(nameOf("log"), Arrays.copyOf(whole, length));
      }
      reached.add(restore().applied().index());
    }
    assertTrue(reached.size() > 2 && !reached.contains(LAST_INDEX), reached.toString());
  }

  @Test
  void damageToAllCopiesIsReportedButATornEndIsNot() throws IOException {
    String log = nameOf("log");
    disks.values().forEach(disk -> disk.get(log)[disk.get(log).length - 1] ^= 1);
    assertFalse(
        new ArchiveReader(archive, catalog())
            .read(catalog().bases().getFirst(), new Replay(new MemoryStore()))
            .hasGap());
    disks.values().forEach(disk -> disk.get(log)[1] ^= 1);
    assertTrue(
        new ArchiveReader(archive, catalog())
            .read(catalog().bases().getFirst(), new Replay(new MemoryStore()))
            .hasGap());
  }

  @Test
  void baseWithoutAFileIsNotOffered() {
    String base = nameOf("base");
    disks.values().forEach(disk -> disk.remove(base));
    assertEquals(List.of(), catalog().bases());
  }

  @Test
  void copyInAFileRestoresTheSameAndDetectsTruncation(@TempDir Path dir) throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    var _ =
        ArchiveCopy.write(new ArchiveReader(archive, catalog()), catalog().bases().getFirst(), out);
    Path file = Files.write(dir.resolve("backup"), out.toByteArray());
    MemoryStore store = new MemoryStore();
    Replay replay = new Replay(store);
    assertEquals(LAST_INDEX, BackupFile.read(file, replay::add, replay::apply).index());
    assertComplete(store);
    for (int length = 20; length < out.size(); length += 13) {
      Files.write(file, Arrays.copyOf(out.toByteArray(), length));
      assertEquals(
          ErrorCode.CORRUPT,
          assertThrows(AshlarException.class, () -> BackupFile.verify(file)).code());
    }
  }
}
