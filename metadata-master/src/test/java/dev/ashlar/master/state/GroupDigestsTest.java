package dev.ashlar.master.state;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.query.BlockReportChecker;
import dev.ashlar.master.state.cluster.GroupDigests;
import dev.ashlar.master.state.log.ContentLogCommand;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.log.LogCommand.DiskBlock;
import dev.ashlar.master.state.table.DigestRow;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.Rows.GroupRow;
import dev.ashlar.master.state.table.SnapshotView;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.master.store.ReadTxn;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest.GroupDigest;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Stored digests equal those of the chunk rows, before, during and after their computation. */
final class GroupDigestsTest {
  private static final int WIDTH = 5;

  private final StateFixture w =
      new StateFixture(new MemoryStore(), "rs-3-2", OldLevel.INITIAL).withGroup();
  private final List<String> names = new ArrayList<>();

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3, 4, 5, 6})
  @Tag("extended")
  void digestsFollowEveryChangeAfterAnUpgrade(int seed) {
    Random random = new Random(seed);
    w.servers(12, 1);
    int withDigests = 0;
    for (int step = 0; step < 400; step++) {
      if (step == 60) {
        assertNull(w.tables(t -> DigestRow.read(t, 1)), "earlier levels store none");
        w.apply(new ContentLogCommand.RaiseLevel(OldLevel.JOURNAL));
      }
      change(random, "f" + step);
      if (step >= 60) {
        StateFixture.done(w.apply(new LogCommand.ComputeDigests(1, 2)));
      }
      try (ReadTxn txn = w.store.read()) {
        Invariants.check(txn);
        withDigests += GroupDigests.stored(SnapshotView.tables(txn), 100, 1) == null ? 0 : 1;
      }
    }
    assertTrue(withDigests > 250, "the first computation ended");
  }

  /** Some of these commands are refused, which must leave the digests alone. */
  private void change(Random random, String name) {
    GroupRow group = w.group(1L);
    int i = random.nextInt(WIDTH);
    long disk =
        random.nextBoolean() && group.replacements()[i] != 0
            ? group.replacements()[i]
            : group.members()[i];
    List<DiskBlock> all =
        w.tables(t -> t.chunksOfGroup(1, 0, 1_000)).stream()
            .map(c -> new DiskBlock(1, new BlockKey(c.chunk(), c.version(), i), disk))
            .toList();
    switch (random.nextInt(10)) {
      case 0, 1 -> write(name, 1 + random.nextInt(300_000));
      case 2 -> delete(random);
      case 3 ->
          w.apply(
              new LogCommand.BlocksMissing(
                  all.stream().filter(_ -> random.nextBoolean()).toList()));
      case 4 -> w.apply(new LogCommand.BlocksRebuilt(all));
      case 5 ->
          w.apply(
              new LogCommand.StartReplacement(
                  1, group.epoch(), i, 100 + random.nextInt(12), false));
      case 6 -> w.apply(new LogCommand.CancelReplacement(1, group.epoch(), i));
      case 7 -> w.apply(new LogCommand.DropReplacement(1, group.epoch(), i));
      case 8 -> {
        w.apply(new LogCommand.BlocksRebuilt(all));
        w.apply(new LogCommand.FinishReplacement(1, group.epoch(), i));
      }
      default -> {
        if (w.tables(Tables::level) > OldLevel.INITIAL) {
          w.apply(new ContentLogCommand.Migrate(1));
        }
      }
    }
  }

  /** The second commit appends, which gives the chunk a new version. */
  private void write(String name, long bytes) {
    MasterReply.Opened file = w.create(Attr.ROOT, name);
    for (long size : new long[] {bytes, 2 * bytes}) {
      StateFixture.attr(
          w.commit(
              file,
              size,
              size > bytes,
              w.sealed(w.allocate(file, 0, 1, false, 1).getFirst(), size, 0)));
    }
    names.add(name);
  }

  private void delete(Random random) {
    if (!names.isEmpty()) {
      String name = names.remove(random.nextInt(names.size()));
      long inode = w.query(q -> q.lookup(Attr.ROOT, name)).inode();
      StateFixture.done(w.ask(new Command.Unlink(Attr.ROOT, name)));
      w.apply(new ContentLogCommand.PurgeFiles(new long[] {inode}));
    }
  }

  @Test
  void aNewGroupHasDigestsAtOnce() {
    w.apply(new ContentLogCommand.RaiseLevel(OldLevel.JOURNAL));
    long group = w.group(w.firstDisks());
    w.file(Attr.ROOT, "f", 3, group);
    GroupDigest scanned = w.tables(t -> new BlockReportChecker(t).digest(102, group));
    assertEquals(scanned, w.tables(t -> GroupDigests.stored(t, 102, group)));
  }
}
