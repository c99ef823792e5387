package dev.ashlar.master.state;

import static dev.ashlar.master.state.ExtentWorld.UNIT;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.master.state.log.ContentLogCommand;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.master.store.WriteTxn;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.CommittedChunk;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentCommand.CloneRange;
import dev.ashlar.protocol.message.ExtentCommand.Edit;
import dev.ashlar.protocol.message.ExtentCommand.Relocate;
import dev.ashlar.protocol.message.ExtentCommand.SetFilePolicy;
import dev.ashlar.protocol.message.ExtentReply.Cloned;
import dev.ashlar.protocol.message.ExtentReply.Committed;
import dev.ashlar.protocol.message.ExtentReply.Extent;
import dev.ashlar.protocol.message.ExtentReply.FilesCommitted;
import dev.ashlar.protocol.message.ExtentReply.Relocated;
import dev.ashlar.protocol.message.ExtentRequest.Pin;
import dev.ashlar.protocol.message.MasterReply;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.Random;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Random histories that start at level 1 and migrate, compared with an array per file version. */
@Tag("extended")
final class ExtentHistoryTest {
  private static final int STEPS = 300;
  private static final int UPGRADE_STEP = 50;
  private static final long OTHER_CLIENT = 2;
  private static final int BUDGET = 4;

  private final ExtentWorld x = new ExtentWorld(new MemoryStore());
  private final StateFixture w = x.w;
  private final List<File> files = new ArrayList<>();
  private final List<Version> history = new ArrayList<>();
  private final List<Version> pinned = new ArrayList<>();
  private List<Version> published = List.of();
  private final Deque<Runnable> delayed = new ArrayDeque<>();
  private Random random;
  private int names;

  private record Version(Pin pin, long[] content) {}

  private final class File {
    final String name;
    final MasterReply.Opened lease;
    final long inode;
    long[] content;

    File(String name, MasterReply.Opened lease, long[] content) {
      this.name = name;
      this.lease = lease;
      this.content = content;
      inode = lease.attr().inode();
    }

    Version version() {
      return new Version(new Pin(inode, w.query(q -> q.attr(inode)).version()), content.clone());
    }

    void put(int offset, long[] units) {
      content = Arrays.copyOf(content, Math.max(content.length, offset + units.length));
      System.arraycopy(units, 0, content, offset, units.length);
    }
  }

  static LongStream seeds() {
    return LongStream.range(0, Long.getLong("ashlar.seeds", 6));
  }

  @AfterEach
  void close() {
    x.close();
  }

  @ParameterizedTest
  @MethodSource("seeds")
  void everyVersionReadsAsItWasWritten(long seed) {
    run(seed, x::upgrade);
  }

  @ParameterizedTest
  @MethodSource("seeds")
  void stepwiseChangesAreInvisibleUntilTheyEnd(long seed) {
    w.betweenSteps = this::disturb;
    run(seed, () -> x.upgradeToSteps(BUDGET));
  }

  @ParameterizedTest
  @ValueSource(ints = {OldLevel.JOURNAL, OldLevel.ENTRY_BUDGET})
  void recordedEntriesGiveTheirRecordedResults(int level) throws Exception {
    try (MemoryStore store = new MemoryStore();
        WriteTxn txn = store.write()) {
      RecordedLog.replay(Integer.toString(level), new MetadataState(BUDGET), txn);
    }
  }

  /** Records the log of a level into a file. Never record a released level again. */
  public static void main(String[] args) throws IOException {
    ExtentHistoryTest test = new ExtentHistoryTest();
    test.w.state = new MetadataState(BUDGET);
    test.run(0, () -> test.w.apply(new ContentLogCommand.RaiseLevel(Integer.parseInt(args[0]))));
    RecordedLog.write(Path.of(args[1]), test.w.state, test.w.log);
  }

  /** Reads all published versions, and lets reclamation and relocation run in between. */
  private void disturb() {
    Runnable self = w.betweenSteps;
    w.betweenSteps = () -> {};
    x.checkTables();
    published.forEach(this::checkRead);
    pinned.stream().filter(v -> v.content.length > 0).forEach(this::checkRead);
    if (random.nextInt(4) == 0) {
      w.nowNs += ExtentWorld.TERM_NS;
      pinned.forEach(v -> x.pins.pin(v.pin.inode(), v.pin.version()));
      x.planReclaim().forEach(c -> StateFixture.done(w.apply(c)));
    }
    if (random.nextInt(4) == 0) {
      // Another session, so that the unfinished command stays unacknowledged.

      w.session = OTHER_CLIENT;
      x.ask(Relocated.class, x.compact(any(files).inode, random.nextInt(3)));
      w.session = StateFixture.CLIENT;
    }
    w.betweenSteps = self;
  }

  private void run(long seed, Runnable upgrade) {
    w.open(OTHER_CLIENT);
    random = new Random(seed);
    for (int step = 0; step < STEPS; step++) {
      if (step == UPGRADE_STEP) {
        upgrade.run();
      }
      if (files.size() < 5) {
        create();
      }
      File file = any(files);
      published = files.stream().map(File::version).toList();
      act(file, random.nextInt(step < UPGRADE_STEP ? 5 : 20));
      check();
    }
    List.copyOf(files).forEach(this::unlink);
    w.betweenSteps = () -> {};
    StateFixture.done(w.ask(new Command.CloseSession()));
    StateFixture.done(w.client(OTHER_CLIENT, new Command.CloseSession()));
    w.settle();
    x.migrate();
    x.reclaim();
    x.checkTables();
    for (Table table :
        List.of(
            Table.CHUNK_INDEX,
            Table.FILE_MAPS,
            Table.DELETED_FILES,
            Table.FILE_CANDIDATES,
            Table.CHUNK_CANDIDATES,
            Table.PACK_NUMBERS,
            Table.EDITED_FILES,
            Table.PINNED_MAPS,
            Table.WRITER_POLICIES)) {
      assertEquals(0, w.rows(table.key()), table + " leaks rows");
    }
  }

  private void act(File file, int action) {
    switch (action) {
      case 0, 1, 2 -> appendAsLevel1Client(file);
      case 3 -> {
        file.content = Arrays.copyOf(file.content, random.nextInt(60));
        StateFixture.attr(
            w.ask(
                new Command.Truncate(
                    file.inode, file.lease.epoch(), file.content.length * UNIT, 0)));
      }
      case 4 -> unlink(file);
      case 5, 6 -> overwrite(file);
      case 7 -> {
        if (hasCommitFiles()) {
          rewriteInPack(file);
        } else {
          overwrite(file);
        }
      }
      case 8, 9 -> cloneInto(file);
      case 10, 11 -> {
        Relocate relocate = x.compact(file.inode, random.nextInt(3));
        delayed.add(() -> x.ask(Relocated.class, relocate));
      }
      case 12 -> StateFixture.attr(w.ask(new SetFilePolicy(file.inode, anyPolicy())));
      case 13, 14 -> {
        pinned.add(file.version());
        if (pinned.size() > 4) {
          pinned.remove(random.nextInt(4));
        }
      }
      case 15 -> StateFixture.done(w.apply(new ContentLogCommand.Migrate(1)));
      case 16, 17 -> {
        w.nowNs += ExtentWorld.TERM_NS;
        pinned.forEach(v -> x.pins.pin(v.pin.inode(), v.pin.version()));
        x.planReclaim().forEach(c -> delayed.add(() -> StateFixture.done(w.apply(c))));
      }
      default -> {
        while (!delayed.isEmpty()) {
          (random.nextBoolean() ? delayed.removeFirst() : delayed.removeLast()).run();
        }
      }
    }
  }

  private void create() {
    String plain = "f" + names++;
    files.add(new File(plain, w.create(Attr.ROOT, plain), new long[0]));
    MasterReply.Opened pack = x.stage(1);
    long[] units = x.units(6);
    List<Command.PackedFile> small =
        LongStream.range(0, 2)
            .mapToObj(i ->
                new Command.PackedFile(
                    new Command.Link(Attr.ROOT, "f" + names++, false),
                    0,
                    0,
                    0,
                    "",
                    3 * i * UNIT,
                    3 * UNIT,
                    0))
            .toList();
    MasterReply.Packed packed =
        x.ask(
            MasterReply.Packed.class,
            new Command.CommitPack(
                pack.attr().inode(),
                pack.epoch(),
                List.of(x.seal(pack.chunks().getFirst(), units)),
                small,
                List.of(),
                false,
                new long[0]));
    for (int i = 0; i < small.size(); i++) {
      MasterReply.Opened lease =
          StateFixture.opened(
              w.ask(new Command.AcquireLease(packed.outcomes().get(i).attr().inode())));
      files.add(
          new File(small.get(i).link().name(), lease, Arrays.copyOfRange(units, 3 * i, 3 * i + 3)));
    }
  }

  private void unlink(File file) {
    StateFixture.done(w.ask(new Command.Unlink(Attr.ROOT, file.name)));
    files.remove(file);
  }

  private void appendAsLevel1Client(File file) {
    int index = file.content.length / 16;
    file.put(
        file.content.length,
        x.units(Math.min(1 + random.nextInt(12), 16 - file.content.length % 16)));
    ChunkPlace place = w.allocate(file.lease, index, 1, false, 1).getFirst();
    StateFixture.attr(
        w.commit(
            file.lease,
            file.content.length * UNIT,
            false,
            x.seal(place, Arrays.copyOfRange(file.content, index * 16, file.content.length))));
  }

  private void overwrite(File file) {
    long[] units = x.units(16);
    List<Edit> edits = new ArrayList<>();
    for (int at = 0; at < 12; ) {
      int offset = random.nextInt(50);
      int length = 1 + random.nextInt(4);
      boolean hole = random.nextInt(4) == 0;
      edits.add(new Edit(offset * UNIT, length * UNIT, hole ? Edit.HOLE : 7, at * UNIT));
      file.put(offset, hole ? new long[length] : Arrays.copyOfRange(units, at, at + length));
      at += length;
    }
    file.content = Arrays.copyOf(file.content, 30 + random.nextInt(30));
    List<CommittedChunk> chunks = List.of(x.write(file.lease, anyPolicy(), 7, units));
    long size = file.content.length * UNIT;
    if (hasCommitFiles() && random.nextBoolean()) {
      x.ask(FilesCommitted.class, ExtentWorld.commit(file.lease, size, chunks, edits, null));
    } else {
      x.ask(Committed.class, ExtentWorld.commit(file.lease, size, chunks, edits));
    }
  }

  private boolean hasCommitFiles() {
    return w.tables(Tables::level) >= OldLevel.ENTRY_BUDGET;
  }

  /**
   * One pack replaces the content of a file, and creates another with an xattr in a new directory.
   */
  private void rewriteInPack(File file) {
    long[] units = x.units(8);
    file.content = Arrays.copyOfRange(units, 3, 3 + random.nextInt(6));
    CommitFiles.Name name =
        new CommitFiles.Name(
            Attr.ROOT,
            List.of("d" + names++),
            0755,
            "f",
            CommitFiles.Condition.ABSENT,
            List.of(new CommitFiles.Xattr("user.a", new byte[1])));
    CommitFiles.Leased old =
        new CommitFiles.Leased(file.inode, file.lease.epoch(), ExtentCommand.LATEST, false);
    Attr created =
        x.ask(
                FilesCommitted.class,
                x.pack(
                    units,
                    CommitFiles.File.packed(
                        new CommitFiles.Created(0644, 0, 0, ""), 0, 0, 3 * UNIT, 0, name),
                    CommitFiles.File.packed(old, 0, 3 * UNIT, file.content.length * UNIT, 0, null)))
            .attr();
    checkRead(new Version(new Pin(created.inode(), created.version()), Arrays.copyOf(units, 3)));
    StateFixture.done(
        w.ask(
            new Command.Unlink(
                w.query(q -> q.lookup(Attr.ROOT, name.directories().getFirst())).inode(), "f")));
  }

  private void cloneInto(File file) {
    Version source = pinned.isEmpty() || random.nextBoolean() ? any(files).version() : any(pinned);
    if (source.content.length > 0) {
      int from = random.nextBoolean() ? 0 : random.nextInt(source.content.length);
      int to = random.nextBoolean() ? from : random.nextInt(30);
      int length = 1 + random.nextInt(30);
      x.ask(
          Cloned.class,
          new CloneRange(
              file.inode,
              file.lease.epoch(),
              to * UNIT,
              source.pin.inode(),
              source.pin.version(),
              from * UNIT,
              length * UNIT,
              true));
      file.put(to, Arrays.copyOfRange(source.content, from, from + length));
    }
  }

  private void check() {
    w.settle();
    x.checkTables();
    for (File file : files) {
      Version version = file.version();
      history.add(version);
      checkRead(version);
      assertEquals(
          x.extents(file.inode).extents().stream().mapToLong(Extent::length).sum(),
          x.query(q -> q.usage(file.inode)).usage().allocatedBytes());
    }
    pinned.stream().filter(v -> v.content.length > 0).forEach(this::checkRead);
    try {
      checkRead(any(history.subList(Math.max(0, history.size() - 200), history.size())));
    } catch (Refusal unpinned) {
      assertEquals(ErrorCode.VERSION_GONE, unpinned.reply().code());
    }
  }

  private void checkRead(Version v) {
    assertArrayEquals(
        v.content,
        x.read(v.pin.inode(), v.pin.version(), v.content.length, 1 + random.nextInt(8)),
        v.pin::toString);
  }

  private String anyPolicy() {
    return random.nextBoolean() ? ExtentWorld.MIRROR : ExtentWorld.CODED;
  }

  private <T> T any(List<T> list) {
    return list.get(random.nextInt(list.size()));
  }
}
