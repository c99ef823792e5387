package dev.ashlar.master.state;

import static dev.ashlar.master.state.ExtentWorld.UNIT;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.CommitFiles.Condition;
import dev.ashlar.protocol.message.CommitFiles.Created;
import dev.ashlar.protocol.message.CommitFiles.File;
import dev.ashlar.protocol.message.CommitFiles.Leased;
import dev.ashlar.protocol.message.CommitFiles.Name;
import dev.ashlar.protocol.message.CommitFiles.Xattr;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentCommand.Edit;
import dev.ashlar.protocol.message.ExtentReply.FilesCommitted;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.Message;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Names, conditions and limits of {@link CommitFiles}. {@link ExtentHistoryTest} covers its
 * content.
 */
final class CommitFilesTest {
  private final ExtentWorld x = new ExtentWorld(new MemoryStore());
  private final StateFixture w = x.w;

  /** The ways in which a file gets its name. */
  enum Route {
    PACK,
    STAGED,
    STAGED_IN_STEPS
  }

  @AfterEach
  void close() {
    w.settle();
    x.checkTables();
    x.close();
  }

  private void upgrade(Route route) {
    x.upgrade();
    w.state = new MetadataState(route == Route.STAGED_IN_STEPS ? 2 : Changes.ENTRY_BUDGET);
  }

  private static Name name(String path, Condition condition, Xattr... xattrs) {
    List<String> names = List.of(path.split("/"));
    return new Name(
        Attr.ROOT,
        names.subList(0, names.size() - 1),
        0750,
        names.getLast(),
        condition,
        List.of(xattrs));
  }

  private static File created(Name name, long units) {
    return File.packed(new Created(0644, 7, 8, ""), 0, 0, units * UNIT, 0, name);
  }

  private CommitFiles command(Route route, Name name) {
    if (route == Route.PACK) {
      return x.pack(x.units(4), created(name, 4));
    }
    MasterReply.Opened file = x.stage(1);
    List<Edit> edits =
        LongStream.range(0, 4).mapToObj(i -> new Edit(i * UNIT, UNIT, 0, (3 - i) * UNIT)).toList();
    return ExtentWorld.commit(
        file, 4 * UNIT, List.of(x.seal(file.chunks().getFirst(), x.units(4))), edits, name);
  }

  /** The file's attributes, or the code of its refusal. */
  private Object put(Route route, Name name) {
    return outcome(w.ask(command(route, name)), 0);
  }

  private static Object outcome(Message reply, int index) {
    if (reply instanceof ErrorReply refusal) {
      return refusal.code();
    }
    MasterReply.PackedOutcome outcome = ((FilesCommitted) reply).outcomes().get(index);
    return outcome.attr() != null ? outcome.attr() : outcome.refusal().code();
  }

  private Attr resolve(String path) {
    return w.query(q -> q.resolve(path, false)).attr();
  }

  private List<String> rootNames() {
    return w.query(q -> q.readDir(Attr.ROOT, "", 99)).entries().stream()
        .map(MasterReply.Entry::name)
        .toList();
  }

  @ParameterizedTest
  @EnumSource
  void missingParentsAndXattrsAppearWithTheFile(Route route) {
    upgrade(route);
    long existing = w.mkdir(Attr.ROOT, "a");
    Object file =
        put(route, name("a/b/c/f", Condition.ABSENT, new Xattr("user.etag", new byte[] {1, 2})));
    assertEquals(file, resolve("/a/b/c/f"));
    assertEquals(existing, resolve("/a").inode());
    assertEquals(0750, resolve("/a/b/c").mode());
    assertEquals(((Attr) file).uid(), resolve("/a/b").uid());
    assertArrayEquals(new byte[] {1, 2}, w.query(q -> q.xattr(((Attr) file).inode(), "user.etag")));
  }

  @ParameterizedTest
  @EnumSource
  void aConditionAcceptsOnlyTheExpectedVersion(Route route) {
    upgrade(route);
    Attr first = (Attr) put(route, name("f", Condition.ABSENT));
    Condition unchanged = new Condition(first.inode(), first.version());
    assertEquals(ErrorCode.EXISTS, put(route, name("f", Condition.ABSENT)));
    assertEquals(ErrorCode.NOT_FOUND, put(route, name("g", unchanged)));
    Attr second = (Attr) put(route, name("f", unchanged));
    assertEquals(ErrorCode.EXISTS, put(route, name("f", unchanged)));
    StateFixture.done(w.ask(new Command.BreakLease(second.inode(), "", new byte[0])));
    StateFixture.attr(w.ask(new Command.Truncate(second.inode(), 0, 1, 0)));
    assertEquals(
        ErrorCode.EXISTS, put(route, name("f", new Condition(second.inode(), second.version()))));
    assertEquals(second.inode(), resolve("/f").inode());
  }

  @ParameterizedTest
  @EnumSource
  void aRefusedFileLeavesNoDirectory(Route route) {
    upgrade(route);
    w.touch(Attr.ROOT, "file");
    StateFixture.attr(w.ask(new Command.Symlink(Attr.ROOT, "link", "/", 0, 0)));
    assertEquals(ErrorCode.NOT_DIRECTORY, put(route, name("file/f", Condition.ANY)));
    assertEquals(ErrorCode.NOT_DIRECTORY, put(route, name("link/d/f", Condition.ANY)));
    assertEquals(ErrorCode.INVALID, put(route, name("d/../f", Condition.ANY)));
    assertEquals(ErrorCode.NAME_TOO_LONG, put(route, name("d/" + "x".repeat(256), Condition.ANY)));
    assertEquals(ErrorCode.NOT_FOUND, put(route, name("d/f", new Condition(2, 1))));
    assertEquals(
        ErrorCode.INVALID,
        put(route, name("d/f", Condition.ANY, new Xattr("ashlar.policy", new byte[1]))));
    assertEquals(
        ErrorCode.TOO_LARGE,
        put(route, name("d/f", Condition.ANY, new Xattr("user.a", new byte[65_537]))));
    assertEquals(ErrorCode.TOO_LARGE, put(route, name("d/".repeat(1_025) + "f", Condition.ANY)));
    assertEquals(List.of("file", "link"), rootNames());
  }

  @Test
  void aConditionIsDecidedWhenTheLastStepIsApplied() {
    upgrade(Route.STAGED_IN_STEPS);
    CommitFiles slow = command(Route.STAGED_IN_STEPS, name("f", Condition.ABSENT));
    w.open(2);
    w.betweenSteps =
        () -> {
          w.betweenSteps = () -> {};
          StateFixture.attr(
              w.step(w.numbered(2, new Command.Mknod(Attr.ROOT, "f", 0644, 0, 0, ""))));
        };
    StateFixture.refused(ErrorCode.EXISTS, w.ask(slow));
    assertEquals(0, resolve("/f").size());
  }

  @Test
  void theFilesOfAPackAreDecidedOneByOneInOrder() {
    upgrade(Route.PACK);
    long coded = w.mkdir(Attr.ROOT, "coded");
    StateFixture.done(
        w.ask(
            new Command.SetXattr(
                coded,
                "ashlar.policy",
                ExtentWorld.CODED.getBytes(StandardCharsets.UTF_8),
                false,
                false)));
    Message reply =
        w.ask(
            x.pack(
                x.units(4),
                created(name("d/f", Condition.ABSENT), 1),
                created(name("d/f", Condition.ABSENT), 2),
                created(name("coded/sub/f", Condition.ANY), 1),
                File.packed(
                    new Leased(coded, 99, ExtentCommand.LATEST, false), 0, 0, UNIT, 0, null),
                created(name("d/empty", Condition.ABSENT), 0)));
    assertEquals(
        List.of(
            resolve("/d/f"),
            ErrorCode.EXISTS,
            ErrorCode.CONFLICT,
            ErrorCode.LEASE_LOST,
            resolve("/d/empty")),
        IntStream.range(0, 5).mapToObj(i -> outcome(reply, i)).toList());
    assertEquals(0, resolve("/coded").size());
  }

  @Test
  void aMalformedPackIsRefusedWhole() {
    upgrade(Route.PACK);
    File good = created(name("good", Condition.ANY), 1);
    Name bad = name("bad", Condition.ANY);
    for (File file :
        List.of(
            created(bad, 5),
            created(bad, -1),
            created(null, 1),
            new File(good.target(), good.edits(), 2 * UNIT, 0, bad),
            new File(good.target(), List.of(Edit.hole(0, UNIT)), UNIT, 0, bad),
            File.packed(new Leased(5, 5, 0, false), 0, 0, UNIT, 0, bad))) {
      StateFixture.refused(ErrorCode.INVALID, w.ask(x.pack(x.units(4), good, file)));
    }
    assertEquals(List.of(), rootNames());
  }

  /** Its staged file is gone too, but NOT_FOUND would blame the directory. */
  @Test
  void commitUnderAClosedLeaseIsRefused() {
    upgrade(Route.STAGED);
    CommitFiles commit = command(Route.STAGED, name("f", Condition.ANY));
    StateFixture.done(w.apply(new LogCommand.CloseLeases(new long[] {commit.epoch()})));
    StateFixture.refused(ErrorCode.LEASE_LOST, w.ask(commit));
    StateFixture.refused(
        ErrorCode.LEASE_LOST,
        w.ask(
            new ExtentCommand.AllocateChunks(
                commit.inode(), commit.epoch(), ExtentCommand.Allocation.NONE, new int[0], null)));
  }
}
