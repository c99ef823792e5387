package dev.ashlar.master.state;

import static dev.ashlar.master.state.StateFixture.done;
import static dev.ashlar.master.state.StateFixture.opened;
import static dev.ashlar.protocol.ErrorReason.FENCED;
import static dev.ashlar.protocol.ErrorReason.VOLUME_IN_USE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.state.catalog.AttachmentTable;
import dev.ashlar.master.state.log.HistoryCommand;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.Rows;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.message.AttachmentCommand;
import dev.ashlar.protocol.message.AttachmentCommand.Purpose;
import dev.ashlar.protocol.message.AttachmentRow;
import dev.ashlar.protocol.message.AttachmentRow.Mode;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.PosixReply;
import dev.ashlar.protocol.message.VolumeCommand;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.protocol.message.VolumeRow;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Who may write a volume, and who is fenced. */
class WritersTest {
  private final StateFixture w = new StateFixture(new MemoryStore(), "mirror-2").withGroup();
  private final VolumeRow volume;
  private long lastSession = 100;

  WritersTest() {
    w.mkdir(Attr.ROOT, ".volumes");
    VolumeCommand.Spec spec = new VolumeCommand.Spec("v", "", "", null, 0, 0);
    volume =
        assertInstanceOf(
                VolumeReply.Changed.class, w.ask(new VolumeCommand.CreateVolume(spec, 1 << 20)))
            .volume();
  }

  /** The process of a gateway, with one attachment. */
  private final class Gateway {
    final long session = ++lastSession;
    final List<AttachmentRow.Connection> connections;
    final long presence;
    long id;
    long epoch;

    /**
     * @param client empty for a mapping
     */
    Gateway(String client) {
      connections = List.of(new AttachmentRow.Connection(client, "address", 0));
      w.open(session);
      presence =
          assertInstanceOf(PosixReply.Granted.class, ask(new PosixCommand.OpenClientLease()))
              .token();
    }

    Message ask(Command command) {
      return w.client(session, command);
    }

    AttachmentRow.Gateway row() {
      return new AttachmentRow.Gateway("gateway", "", presence, session);
    }

    Message tryAttach(Mode mode, long permit) {
      boolean mapping = connections.getFirst().client().isEmpty();
      return ask(
          new AttachmentCommand.Attach(
              volume.id(),
              volume.log(),
              new AttachmentRow.Terms(mode, mapping, permit),
              row(),
              connections));
    }

    Gateway attach(Mode mode, long permit) {
      id =
          assertInstanceOf(VolumeReply.Attachments.class, tryAttach(mode, permit))
              .attachments()
              .getFirst()
              .row()
              .id();
      return this;
    }

    Message resume(Gateway earlier) {
      id = earlier.id;
      return ask(
          new AttachmentCommand.UpdateAttachment(volume.id(), id, row(), connections, true, false));
    }

    Message publish() {
      return ask(
          new AttachmentCommand.UpdateAttachment(
              volume.id(), id, row(), connections, false, false));
    }

    Message lease(Purpose purpose, long renews, long deadWriter) {
      return ask(
          new AttachmentCommand.LeaseVolume(
              volume.id(), volume.log(), id, purpose, "gateway", renews, deadWriter));
    }

    Message tryWrite() {
      return lease(Purpose.WRITE, 0, 0);
    }

    Gateway write() {
      epoch = opened(tryWrite()).epoch();
      return this;
    }

    boolean holdsLease() {
      return w.tables(t -> {
        Rows.LeaseRow lease = t.lease(volume.log());
        return lease != null && lease.epoch() == epoch;
      });
    }

    void release() {
      done(ask(new Command.ReleaseLease(volume.log(), epoch)));
    }

    /**
     * @param leaves whether the client has closed its last connection
     */
    void disconnect(boolean leaves) {
      done(
          ask(
              new AttachmentCommand.UpdateAttachment(
                  volume.id(), id, row(), List.of(), false, leaves)));
    }

    /** Lets its leases expire, as its death or a long pause does. */
    void expire() {
      w.apply(
          new LogCommand.CloseLeases(
              epoch == 0 ? new long[] {presence} : new long[] {presence, epoch}));
    }
  }

  private Gateway connect(String client) {
    return new Gateway(client).attach(Mode.EXCLUSIVE, 0);
  }

  private Gateway map(Mode mode) {
    return new Gateway("").attach(mode, 0);
  }

  private List<String> fenced() {
    return w.tables(t -> new AttachmentTable(t).fences(volume.id())).stream()
        .map(AttachmentRow.Fence::client)
        .toList();
  }

  private void detachByForce() {
    assertInstanceOf(
        VolumeReply.Fences.class,
        w.ask(new AttachmentCommand.FenceVolume(volume.id(), volume.log(), null, false)));
  }

  private Message share() {
    return w.ask(
        new VolumeCommand.ConfigureVolume(
            volume.id(), volume.log(), volume.settings(), new VolumeRow.Settings("", true, 0)));
  }

  private static String refused(ErrorReason reason, Message reply) {
    ErrorReply error = assertInstanceOf(ErrorReply.class, reply);
    assertEquals(reason, error.reason(), error.detail());
    return error.detail();
  }

  private static void assertEnded(Message reply) {
    StateFixture.refused(ErrorCode.NOT_FOUND, reply);
  }

  @Test
  void secondClientWaitsUntilTheWriterHasLeft() {
    Gateway second = connect("b");
    Gateway first = connect("a").write();
    String refusal = refused(VOLUME_IN_USE, second.tryWrite());
    assertTrue(
        refusal.matches(".*for the client a. Stop or disconnect .* detach --force .*"), refusal);
    first.release();
    refused(VOLUME_IN_USE, second.tryWrite());

    first.disconnect(true);
    second.write();
    assertEquals(List.of(), fenced());
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void vanishedWriterStaysFencedUntilItIsUnfenced(boolean gatewayDies) {
    Gateway first = connect("a").write();
    if (gatewayDies) {
      first.expire();
    } else {
      first.release();
      first.disconnect(false);
    }
    Gateway second = connect("b").write();
    assertEnded(first.tryWrite());
    second.disconnect(true);
    w.nowNs += Duration.ofDays(1_000).toNanos();

    Gateway returned = connect("a");
    assertTrue(refused(FENCED, returned.tryWrite()).contains("ashlar volume unfence v a"));
    connect("b").write().disconnect(true);
    assertEnded(w.ask(new AttachmentCommand.Unfence(volume.id(), "b")));
    done(w.ask(new AttachmentCommand.Unfence(volume.id(), "a")));
    returned.write();
  }

  @Test
  void clientMovesToAnotherGatewayOnceItsLeaseHasEnded() {
    Gateway dead = connect("a").write();
    Gateway other = connect("a");
    refused(VOLUME_IN_USE, other.tryWrite());
    dead.expire();
    other.write();
    assertEquals(List.of(), fenced());
    assertEnded(dead.lease(Purpose.WRITE, dead.epoch, 0));
  }

  @Test
  void restartedGatewayTakesOverAtOnceOnlyForTheSameClient() {
    Gateway dead = connect("a").write();
    refused(VOLUME_IN_USE, connect("b").lease(Purpose.WRITE, 0, dead.id));
    opened(connect("a").lease(Purpose.WRITE, 0, dead.id));
    assertFalse(dead.holdsLease());
    assertEquals(List.of(), fenced());
  }

  @Test
  void clientThatReturnsAndClosesWithoutWritingIsNotFenced() {
    connect("a").write().expire();
    connect("a").disconnect(true);
    connect("b").write();
    assertEquals(List.of(), fenced());
  }

  @Test
  void cleanerFencesNobodyAndGivesWay() {
    Gateway paused = connect("a").write();
    paused.release();
    Gateway cleaner = new Gateway("");
    cleaner.epoch = opened(cleaner.lease(Purpose.CLEAN, 0, 0)).epoch();
    StateFixture.refused(ErrorCode.LEASE_LOST, paused.lease(Purpose.WRITE, paused.epoch, 0));

    paused.write();
    assertFalse(cleaner.holdsLease());
    StateFixture.refused(ErrorCode.LEASE_LOST, cleaner.lease(Purpose.CLEAN, 0, 0));
    assertEquals(List.of(), fenced());
  }

  @Test
  void forcedDetachFencesTheWriterButNotTheClientThatWaits() {
    Gateway writer = connect("a").write();
    Gateway waiting = connect("b");
    detachByForce();
    assertFalse(writer.holdsLease());
    assertEnded(waiting.tryWrite());
    refused(FENCED, connect("a").tryWrite());
    connect("b").write();
  }

  @Test
  void sharedClientsTakeTurnsUntilAForcedDetachFencesThemAll() {
    refused(ErrorReason.TARGET_CHANGED, new Gateway("a").tryAttach(Mode.SHARED, 0));
    Gateway exclusive = connect("a");
    refused(VOLUME_IN_USE, share());
    exclusive.disconnect(true);
    assertInstanceOf(VolumeReply.Changed.class, share());

    Gateway first = new Gateway("a").attach(Mode.SHARED, 0).write();
    Gateway second = new Gateway("b").attach(Mode.SHARED, 0);
    refused(VOLUME_IN_USE, second.tryWrite());
    assertTrue(w.tables(t -> new AttachmentTable(t).find(volume.id(), first.id)).wanted());
    first.release();
    second.write().expire();
    first.write();
    assertEquals(List.of(), fenced());

    detachByForce();
    assertEquals(List.of("a", "b"), fenced());
  }

  @Test
  void mappingKeepsOthersOutBeforeItWrites() {
    map(Mode.EXCLUSIVE);
    refused(VOLUME_IN_USE, connect("a").tryWrite());
    for (Mode mode : List.of(Mode.EXCLUSIVE, Mode.MOVABLE, Mode.SHARED)) {
      String refusal = refused(VOLUME_IN_USE, new Gateway("").tryAttach(mode, 0));
      assertTrue(
          refusal.matches(
              ".*by a mapping on test. Unmount it .* volume unmap v.* detach --force .*"),
          refusal);
    }
    detachByForce();
    connect("a").write();
  }

  @Test
  void mappingResumesWithANewGatewayUntilAnotherHasWritten() {
    Gateway killed = map(Mode.EXCLUSIVE).write();
    Gateway restarted = new Gateway("");
    done(restarted.resume(killed));
    restarted.write();
    assertFalse(killed.holdsLease());
    assertEnded(killed.publish());

    restarted.expire();
    connect("a").write().disconnect(true);
    assertEnded(new Gateway("").resume(restarted));
  }

  @Test
  void movableMappingGivesWayOnlyToALaterOne() {
    Gateway source = map(Mode.MOVABLE);
    Gateway target = map(Mode.MOVABLE);
    source.write();
    target.write();
    assertFalse(source.holdsLease());
    target.disconnect(true);
    assertEnded(source.tryWrite());
  }

  @Test
  void mappingWhoseFileIsGoneLosesItsLeaseAtOnce() {
    Gateway first = new Gateway("").attach(Mode.SHARED, w.touch(Attr.ROOT, "right")).write();
    Gateway second = map(Mode.SHARED);
    done(w.ask(new Command.Unlink(Attr.ROOT, "right")));
    second.write().release();
    assertEnded(first.tryWrite());
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void mappingResumesAfterARecoveryOnlyIfItsGatewayHasSurvivedThat(boolean survives) {
    Gateway before = map(Mode.EXCLUSIVE).write();
    w.apply(new HistoryCommand.Accept(0));
    if (survives) {
      done(before.publish());
      done(new Gateway("").resume(before));
    } else {
      assertEnded(new Gateway("").resume(before));
      assertEquals(List.of(), w.tables(t -> new AttachmentTable(t).of(volume.id())));
    }
  }

  @Test
  void abandonedClientIsFencedOnce() {
    Gateway outdated = connect("a").write();
    done(
        outdated.ask(
            new AttachmentCommand.AbandonAttachment(
                volume.id(), volume.log(), outdated.id, List.of("a"))));
    assertFalse(outdated.holdsLease());
    assertEnded(outdated.publish());
    refused(FENCED, connect("a").tryWrite());

    done(w.ask(new AttachmentCommand.Unfence(volume.id(), "a")));
    connect("b").write();
    assertEquals(List.of(), fenced());
  }
}
