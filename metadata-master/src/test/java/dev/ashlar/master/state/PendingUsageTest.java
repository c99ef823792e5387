package dev.ashlar.master.state;

import static dev.ashlar.master.state.StateFixture.done;
import static dev.ashlar.master.state.StateFixture.refused;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.query.SpaceHolders;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.quota.QuotaUse;
import dev.ashlar.master.state.quota.Upload;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.internal.names.ClusterDirectories;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.CommitFiles.Name;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentCommand.AllocateChunks;
import dev.ashlar.protocol.message.ExtentCommand.Allocation;
import dev.ashlar.protocol.message.ExtentCommand.Edit;
import dev.ashlar.protocol.message.ExtentCommand.Reservation;
import dev.ashlar.protocol.message.MasterReply.Opened;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.PosixCommand.Hold;
import dev.ashlar.protocol.message.PosixReply;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.security.IdentityRole;
import java.util.HexFormat;
import java.util.List;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Usage that counts against a quota besides the tree's files, and when it is released. */
class PendingUsageTest {
  private static final String POLICY = "mirror-2-16k-16k";
  private static final long CHUNK = 16 << 10;

  private StateFixture w = new StateFixture(new MemoryStore(), POLICY).withGroup();
  private long q = limited("q", 4);
  private int slots;
  private long holds;
  private long clientLease;

  private long limited(String name, int chunks) {
    long directory = w.mkdir(Attr.ROOT, name);
    done(w.ask(new TreeCommand.SetQuota(directory, chunks * CHUNK, 0)));
    return directory;
  }

  private void assertUsed(long chunks, long directory) {
    assertEquals(
        chunks * CHUNK, (long) w.tables(t -> QuotaUse.of(t, directory).total().allocatedBytes()));
  }

  private void assertNothingPending() {
    assertEquals(0, w.rows(Table.PENDING_CHARGES.key()) + w.rows(Table.PENDING_USAGE.key()));
  }

  private static void accepted(Message reply) {
    assertFalse(reply instanceof ErrorReply, reply::toString);
  }

  private static void exceeds(String detail, Message reply) {
    ErrorReply error = assertInstanceOf(ErrorReply.class, reply);
    assertEquals(ErrorReason.QUOTA_EXCEEDED, error.reason());
    assertTrue(error.exception().getMessage().contains(detail), error::toString);
  }

  private Hold hold() {
    if (clientLease == 0) {
      clientLease = ((PosixReply.Granted) w.ask(new PosixCommand.OpenClientLease())).token();
    }
    return new Hold(clientLease, ++holds);
  }

  private Opened temporary(long directory) {
    return StateFixture.opened(
        w.ask(
            new PosixCommand.CreateUnnamed(
                hold(), new Command.Mknod(directory, "", 0600, 0, 0, ""), new long[0])));
  }

  private Opened stage(long directory) {
    return StateFixture.opened(w.ask(new Command.Stage(directory, 0644, 0, 0, "", 0, new long[0])));
  }

  private Message allocate(Opened file, int count, Reservation reservation) {
    Allocation chunks =
        Allocation.of(POLICY, slots, count, false)
            .withGroups(LongStream.generate(() -> 1).limit(count).toArray());
    slots += count;
    return w.ask(
        new AllocateChunks(file.attr().inode(), file.epoch(), chunks, new int[0], reservation));
  }

  /** Commits the chunks at these positions of the file. */
  private Message write(Opened file, int from, int to, Name name, Reservation reservation) {
    List<ChunkPlace> places =
        LongStream.range(from, to)
            .mapToObj(_ -> StateFixture.allocated(allocate(file, 1, reservation)).getFirst())
            .toList();
    int first = slots - places.size();
    return w.ask(
        ExtentWorld.commit(
            file,
            to * CHUNK,
            places.stream().map(place -> w.sealed(place, CHUNK, 0)).toList(),
            places.stream()
                .map(place ->
                    new Edit((from + place.index() - first) * CHUNK, CHUNK, place.index(), 0))
                .toList(),
            name));
  }

  private Message write(Opened file, int from, int to) {
    return write(file, from, to, null, Reservation.NONE);
  }

  private Message put(long directory, String name, int chunks) {
    Opened file = stage(directory);
    Message reply = write(file, 0, chunks, Name.of(directory, name, true), Reservation.NONE);
    done(w.ask(new Command.ReleaseLease(file.attr().inode(), file.epoch())));
    return reply;
  }

  private long inode(long directory, String name) {
    return w.tables(t -> t.entry(directory, name).inode());
  }

  private void expire() {
    done(w.apply(new LogCommand.ExpireSessions(new long[] {StateFixture.CLIENT})));
  }

  @Test
  void temporaryFileCountsOnceBeforeAndAfterItIsNamed() {
    Opened file = temporary(q);
    accepted(write(file, 0, 4));
    exceeds("without a name hold " + 4 * CHUNK, write(file, 4, 5));
    exceeds("Files hold 0 bytes", put(q, "other", 1));
    accepted(write(file, 0, 4));
    exceeds("", w.ask(new Command.HardLink(file.attr().inode(), limited("small", 3), "f")));
    accepted(w.ask(new Command.HardLink(file.attr().inode(), q, "f")));
    assertUsed(4, q);
    assertNothingPending();
  }

  @Test
  void unlinkedFileCountsWhereItsDirectoryGoesUntilItsHolderDies() {
    long outer = w.mkdir(q, "outer");
    long inner = w.mkdir(outer, "inner");
    accepted(put(inner, "f", 2));
    Opened file =
        StateFixture.opened(
            w.ask(
                new PosixCommand.HoldFile(
                    hold(), inode(inner, "f"), PosixCommand.LeaseWish.IF_FREE, 0, new long[0])));
    done(w.ask(new Command.Unlink(inner, "f")));
    done(w.ask(new Command.Rmdir(outer, "inner")));
    assertUsed(2, q);
    exceeds("", w.ask(new Command.Rename(q, "outer", limited("small", 1), "outer", true, false)));
    long other = limited("other", 3);
    done(w.ask(new Command.Rename(q, "outer", other, "outer", true, false)));
    done(w.ask(new Command.Rmdir(other, "outer")));
    accepted(write(file, 2, 3));
    exceeds("/other", write(file, 3, 4));
    assertUsed(0, q);
    assertUsed(3, other);
    expire();
    assertNothingPending();
  }

  @Test
  void reservationCountsUntilTheCommitOrTheEndOfTheLease() {
    Reservation three = new Reservation(3 * CHUNK, 0);
    Opened first = stage(q);
    assertEquals(1, StateFixture.allocated(allocate(first, 8, three)).size());
    Opened second = w.create(q, "second");
    exceeds("writes in progress", allocate(second, 1, three));
    done(w.ask(new Command.ReleaseLease(first.attr().inode(), first.epoch())));
    accepted(write(second, 0, 3, null, three));
    assertUsed(3, q);
    assertNothingPending();
    accepted(allocate(second, 1, new Reservation(CHUNK, 0)));
    assertUsed(4, q);
    expire();
    assertNothingPending();
  }

  @Test
  void replacementNeedsNoRoomButAllReplacementsTogetherAreBounded() {
    accepted(put(q, "f", 4));
    Reservation same = new Reservation(4 * CHUNK, 4 * CHUNK);
    Opened first = stage(q);
    accepted(allocate(first, 1, same));
    exceeds("are in progress", allocate(stage(q), 1, same));
    accepted(write(first, 0, 4, Name.of(q, "f", true), same));
    assertUsed(4, q);
  }

  @Test
  void replacingFilesThatStayOpenEndsAboveTheLimit() {
    for (int i = 0; i < 2; i++) {
      accepted(put(q, "f", 4));
      accepted(
          w.ask(
              new PosixCommand.HoldFile(
                  hold(), inode(q, "f"), PosixCommand.LeaseWish.NONE, 0, new long[0])));
    }
    exceeds("without a name", put(q, "f", 4));
  }

  @Test
  void releasedClientIsStoppedButMayReplaceAFile() {
    accepted(put(q, "f", 4));
    Opened replacement = stage(q);
    accepted(write(replacement, 0, 4, Name.of(q, "f", true), null));
    Opened endless = stage(q);
    for (int i = 0; i < 9; i++) {
      assertEquals(1, StateFixture.allocated(allocate(endless, 16, null)).size());
    }
    exceeds("are in progress", allocate(endless, 16, null));
  }

  /** Starts an upload to the key "k" of the bucket {@link #q}. */
  private long upload(String id) {
    long area = w.tables(t -> Upload.area(t, Attr.ROOT));
    Name name =
        new Name(
            area == 0 ? w.mkdir(Attr.ROOT, ClusterDirectories.UPLOADS) : area,
            List.of(Long.toString(q)),
            0755,
            id,
            CommitFiles.Condition.ABSENT,
            List.of(
                new CommitFiles.Xattr(ObjectCommand.DIGEST, "algorithm=&key=k".getBytes(UTF_8))));
    return StateFixture.attr(w.ask(new ObjectCommand.PutDirectory(name, 0, 0))).inode();
  }

  private Message complete(long upload, int chunks) {
    Opened object = stage(q);
    accepted(
        w.ask(
            new ExtentCommand.CloneRange(
                object.attr().inode(),
                object.epoch(),
                0,
                inode(upload, "p1"),
                ExtentCommand.LATEST,
                0,
                chunks * CHUNK,
                false)));
    Message reply =
        w.ask(
            ExtentWorld.commit(
                object, chunks * CHUNK, List.of(), List.of(), Name.of(q, "k", true)));
    done(w.ask(new Command.Unlink(upload, "p1")));
    return reply;
  }

  @Test
  void partsCountOnceAndMayReplaceTheirObject() {
    long first = upload("1");
    accepted(put(first, "p1", 4));
    exceeds("unfinished S3 uploads hold " + 4 * CHUNK, put(upload("2"), "p1", 1));
    exceeds("abort uploads", put(q, "other", 1));
    accepted(complete(first, 4));
    assertUsed(4, q);
    accepted(put(first, "p1", 4));
    exceeds("", put(first, "p2", 1));
    accepted(complete(first, 4));
    assertUsed(4, q);
  }

  @Test
  void upgradeCountsEarlierPartsAndLeavesEarlierUnnamedFilesOut() {
    w = new StateFixture(new MemoryStore(), POLICY, 4).withGroup();
    q = limited("q", 4);
    Opened named = temporary(q);
    Opened closed = temporary(q);
    accepted(write(named, 0, 2));
    accepted(write(closed, 0, 5));
    accepted(put(upload("1"), "p1", 2));
    assertUsed(0, q);
    assertNothingPending();
    w.raiseLevel(FeatureLevel.LATEST);
    assertUsed(2, q);
    accepted(w.ask(new Command.HardLink(named.attr().inode(), q, "f")));
    expire();
    assertUsed(4, q);
    assertNothingPending();
  }

  @Test
  void hardLinksCountOnceAndCannotCrossSeparateQuotas() {
    long a = w.file(Attr.ROOT, "a", 3, 1);
    long b = w.file(Attr.ROOT, "b", 3, 1);
    long sub = w.mkdir(q, "sub");
    accepted(w.ask(new Command.HardLink(a, q, "1")));
    accepted(w.ask(new Command.HardLink(a, q, "2")));
    accepted(w.ask(new Command.HardLink(a, sub, "3")));
    exceeds("", w.ask(new Command.HardLink(b, q, "b")));
    done(w.ask(new Command.Unlink(q, "1")));
    done(w.ask(new Command.Rename(q, "2", Attr.ROOT, "2", true, false)));
    assertUsed(3, q);
    done(w.ask(new Command.Rename(Attr.ROOT, "a", q, "a", true, false)));
    assertEquals(
        ErrorReason.CROSSES_QUOTAS,
        ((ErrorReply) w.ask(new Command.HardLink(a, limited("other", 4), "a"))).reason());
    done(w.ask(new Command.Unlink(sub, "3")));
    done(w.ask(new Command.Unlink(q, "a")));
    assertUsed(0, q);
  }

  @Test
  void removingTheCountedNameCannotCarryAFileIntoAFullQuota() {
    long big = w.file(Attr.ROOT, "big", 5, 1);
    accepted(w.ask(new Command.HardLink(big, w.mkdir(Attr.ROOT, "d"), "link")));
    done(w.ask(new Command.Rename(Attr.ROOT, "d", q, "d", true, false)));
    w.touch(Attr.ROOT, "empty");
    exceeds("/q/d/link", w.ask(new Command.Unlink(Attr.ROOT, "big")));
    exceeds(
        "/q/d/link", w.ask(new Command.Rename(Attr.ROOT, "empty", Attr.ROOT, "big", false, false)));
    exceeds("/q/d/link", put(Attr.ROOT, "big", 1));
    done(w.ask(new Command.Unlink(inode(q, "d"), "link")));
    done(w.ask(new Command.Unlink(Attr.ROOT, "big")));
  }

  @Test
  void fullClusterNamesOnlyActualSpaceHolders() {
    q = limited("roomy", 1_000);
    accepted(write(temporary(q), 0, 64));
    accepted(put(upload("1"), "p1", 128));
    String text = w.tables(SpaceHolders::describe);
    assertTrue(
        text.contains("1.00 MiB are in open files")
            && text.contains("2.00 MiB are in unfinished S3"),
        text);
    assertFalse(text.contains("snapshots"), text);
  }

  @Test
  void spaceHoldersCountSharedDataOnce() {
    q = limited("roomy", 1_000);
    long upload = upload("1");
    accepted(put(upload, "p1", 128));
    Opened clone = stage(q);
    accepted(
        w.ask(
            new ExtentCommand.CloneRange(
                clone.attr().inode(),
                clone.epoch(),
                0,
                inode(upload, "p1"),
                ExtentCommand.LATEST,
                0,
                128 * CHUNK,
                false)));
    SpaceHolders holders = w.tables(t -> SpaceHolders.of(t, w.topology()));
    assertEquals(new SpaceHolders(0, 0, 0, 0, 0, 128 * CHUNK, 0, 0, 0, 0), holders);
  }

  @Test
  void storedRowsKeepTheirFormat() {
    Opened file = stage(q);
    accepted(allocate(file, 1, new Reservation(3, 1)));
    done(w.ask(new TreeCommand.Overdraw(q, 4, 5)));
    assertEquals(
        List.of("0404060200", "06040604020202", "02080a"),
        Stream.of(
                Table.PENDING_CHARGES.key(file.attr().inode()),
                Table.PENDING_USAGE.key(q),
                Table.OVERDRAFTS.key(StateFixture.CLIENT, q))
            .map(key -> HexFormat.of().formatHex(w.<byte[]>tables(t -> t.bytes(key))))
            .toList());
  }

  @Test
  void overdraftOfAClientIsCappedAndEndsWithItsSession() {
    w.identify(StateFixture.CLIENT + 1, new Caller("host", 0, 0, "/", ""), IdentityRole.CLIENT);
    w.identify(StateFixture.CLIENT + 2, new Caller("user", 7, 7, "/q", ""), IdentityRole.CLIENT);
    w.open(StateFixture.CLIENT + 1);
    w.open(StateFixture.CLIENT + 2);
    Command overdraw = new TreeCommand.Overdraw(q, Long.MAX_VALUE, Long.MAX_VALUE);
    refused(ErrorCode.PERMISSION, w.client(StateFixture.CLIENT + 2, overdraw));
    done(w.client(StateFixture.CLIENT + 1, overdraw));
    exceeds("", put(q, "f", 5));
    w.session = StateFixture.CLIENT + 1;
    accepted(put(q, "f", 8));
    exceeds("", put(q, "g", 1));
    done(w.ask(new Command.CloseSession()));
    assertEquals(0, w.rows(Table.OVERDRAFTS.key()));
  }

  @Test
  void volumesAndTheirSnapshotsAreHoldersOfTheirOwn() {
    long volumes = w.mkdir(Attr.ROOT, ".volumes");
    accepted(put(Attr.ROOT, "file", 64));
    accepted(put(volumes, "vm", 128));
    accepted(put(volumes, "vm@monday", 192));
    String text = w.tables(SpaceHolders::describe);
    assertTrue(
        text.contains("1.00 MiB are in files")
            && text.contains("2.00 MiB are in volumes")
            && text.contains("3.00 MiB are in snapshots of volumes"),
        text);
  }
}
