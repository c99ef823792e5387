package dev.ashlar.master.state;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.CommittedChunk;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentCommand.CloneRange;
import dev.ashlar.protocol.message.ExtentCommand.Edit;
import dev.ashlar.protocol.message.ExtentCommand.Move;
import dev.ashlar.protocol.message.ExtentCommand.Relocate;
import dev.ashlar.protocol.message.ExtentReply.Cloned;
import dev.ashlar.protocol.message.ExtentReply.Committed;
import dev.ashlar.protocol.message.ExtentReply.Relocated;
import dev.ashlar.protocol.message.MasterReply.Opened;
import dev.ashlar.testing.JavaProcess;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Below level 4 a relocation has no budget, so its memory must not depend on the references. */
@Tag("slow")
final class OldRelocationTest {
  private static final int EXTENTS = 1 << 17;

  @Test
  void replaysInASmallHeap(@TempDir Path dir) throws Exception {
    List<String> command = JavaProcess.command(getClass().getName(), "-Xmx20m");
    command.add(dir.toString());
    Path log = dir.resolve("output");
    Process process =
        new ProcessBuilder(command).redirectErrorStream(true).redirectOutput(log.toFile()).start();
    try {
      assertTrue(process.waitFor(5, TimeUnit.MINUTES));
      assertEquals(0, process.exitValue(), Files.readString(log));
    } finally {
      process.destroyForcibly();
    }
  }

  public static void main(String[] args) {
    try (ExtentWorld x = new ExtentWorld(StoreKind.LMDB.open(Path.of(args[0])))) {
      x.w.raiseLevel(OldLevel.EXTENTS);
      long[] unit = x.units(1);
      Opened file = x.w.create(Attr.ROOT, "f");
      long inode = file.attr().inode();
      CommittedChunk chunk = x.write(file, ExtentWorld.MIRROR, 0, unit);
      x.ask(
          Committed.class,
          ExtentWorld.commit(file, 1, List.of(chunk), List.of(new Edit(0, 1, 0, 0))));
      for (long size = 1; size < EXTENTS; size += Math.min(size, 1_024)) {
        x.ask(
            Cloned.class,
            new CloneRange(
                inode,
                file.epoch(),
                size,
                inode,
                ExtentCommand.LATEST,
                0,
                Math.min(size, 1_024),
                true));
      }
      List<Move> moves =
          List.of(new Move(chunk.group(), chunk.chunk(), chunk.version(), 0, 1, 0, 0));
      Opened scratch = x.stage(0);
      Relocate relocate =
          new Relocate(
              scratch.attr().inode(),
              scratch.epoch(),
              List.of(x.write(scratch, ExtentWorld.MIRROR, 0, unit)),
              moves);
      assertEquals(EXTENTS, x.ask(Relocated.class, relocate).bytes());
    }
  }
}
