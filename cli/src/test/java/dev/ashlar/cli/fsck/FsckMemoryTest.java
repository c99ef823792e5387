package dev.ashlar.cli.fsck;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.cli.Json;
import dev.ashlar.cli.Progress;
import dev.ashlar.cli.TestTerminal;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.BlockPlace;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ChunkReply;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentReply.Chunk;
import dev.ashlar.protocol.message.ExtentReply.ContentPage;
import dev.ashlar.protocol.message.ExtentReply.FileContent;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.ExtentRequest.ScanContent;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.MasterReply.BlockFate;
import dev.ashlar.protocol.message.MasterRequest.BlockEntry;
import dev.ashlar.testing.JavaProcess;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.LongPredicate;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs fsck on a generated cluster, with a heap too small for the list of its blocks or of its
 * problems.
 */
final class FsckMemoryTest {
  private static final int FILES = Integer.getInteger("ashlar.fsck.files", 400_000);
  private static final int LOST_EVERY = 4;

  @Test
  @Tag("slow")
  void blocksAndLossesNeedNotFitInTheHeap(@TempDir Path dir) throws Exception {
    Path json = dir.resolve("report.json");
    Path errors = dir.resolve("errors");
    ProcessBuilder builder =
        new ProcessBuilder(
            JavaProcess.command(
                FsckMemoryTest.class.getName(),
                "-Xmx40m",
                "-XX:TieredStopAtLevel=1",
                "-Dashlar.fsck.files=" + FILES));
    builder.environment().put("TMPDIR", dir.toString());
    Process process = builder.redirectOutput(json.toFile()).redirectError(errors.toFile()).start();
    try {
      assertTrue(process.waitFor(10, TimeUnit.MINUTES));
    } finally {
      process.destroyForcibly();
    }
    assertEquals(0, process.exitValue(), Files.readString(errors));
    try (Stream<String> lines = Files.lines(json)) {
      assertEquals(
          FILES / LOST_EVERY, lines.filter(line -> line.contains("\"kind\": \"LOST\"")).count());
    }
  }

  public static void main(String[] arguments) throws IOException {
    try (Progress progress = Progress.start("fsck", TestTerminal.create().terminal());
        Fsck fsck = new Fsck(new Generated(), progress, _ -> {})) {
      LongPredicate all = fsck.select(LongStream.rangeClosed(1, FILES)::forEach);
      FsckReport report = fsck.run("/", all, false);
      long lost = FILES / LOST_EVERY;
      assertEquals(3L * FILES, report.blocks());
      assertEquals(Map.of(Problem.Kind.LOST, lost), report.counts());
      Json.printPretty(report, System.out);
    }
  }

  /** File n has chunk n, and is otherwise like the only file of a template cluster. */
  private static final class Generated implements MinimalFsckCluster {
    private final FakeFsckCluster template = new FakeFsckCluster();

    Generated() {
      template.file(1);
    }

    @Override
    public ClusterStatus status() {
      return template.status();
    }

    @Override
    public ContentPage scanContent(ScanContent request) {
      long first = Math.max(1, request.inode());
      List<FileContent> page =
          LongStream.rangeClosed(first, FILES).limit(request.limit()).mapToObj(this::file).toList();
      long next = first + page.size();
      return new ContentPage(page, next > FILES ? null : new ScanContent(next, 0, request.limit()));
    }

    private FileContent file(long n) {
      Attr attr = new Attr(n, FileType.FILE, 0644, 0, 0, 1, 1, 1, 0, 0, 0, "rs-2-1");
      return new FileContent(
          attr, "/f" + n, false, List.of(new Chunk(attr.policy(), inspect(1, n), false)));
    }

    @Override
    public ChunkPlace inspect(long group, long chunk) {
      ChunkPlace c = template.files.get(1L).chunks().getFirst();
      List<BlockPlace> blocks =
          chunk % LOST_EVERY == 0 ? Collections.nCopies(3, BlockPlace.NOWHERE) : c.blocks();
      return new ChunkPlace(
          0, chunk, 1, 0, c.storedLength(), c.validLength(), 1, 1, blocks, c.roots(), c.token());
    }

    @Override
    public ChunkReply.Blocks listBlocks(String server, long disk, BlockKey after, int limit) {
      BlockEntry b = template.disks.get(disk).firstEntry().getValue();
      List<BlockEntry> page =
          LongStream.rangeClosed(Math.max(0, after.chunk()) + 1, FILES)
              .limit(limit)
              .mapToObj(n ->
                  new BlockEntry(
                      new BlockKey(n, 1, b.block().index()), 1, b.length(), b.root(), 1, true))
              .toList();
      return new ChunkReply.Blocks(page, page.size() == limit);
    }

    @Override
    public ChunkReply.BlockInfo statBlock(String server, long disk, BlockKey block) {
      throw new AssertionError(block + " was listed, but not found");
    }

    @Override
    public List<BlockFate> fates(long disk, List<BlockEntry> blocks) {
      throw new UnsupportedOperationException();
    }

    @Override
    public ExtentReply.Extents extents(ExtentRequest.GetExtents request) {
      FileContent file = file(request.inode());
      return FakeFsckCluster.extentsOf(
          new FakeFsckCluster.FileChunks(
              file.attr(), file.path(), List.of(file.chunks().getFirst().place())));
    }

    @Override
    public void pause(Duration time) {
      throw new UnsupportedOperationException();
    }

    @Override
    public List<String> verify(String policy, ChunkPlace chunk) {
      throw new UnsupportedOperationException();
    }
  }
}
