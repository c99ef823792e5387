package dev.ashlar.master.state;

import static dev.ashlar.master.state.RowWorld.assertReason;
import static dev.ashlar.master.state.RowWorld.removing;
import static dev.ashlar.master.state.RowWorld.renaming;
import static dev.ashlar.master.state.RowWorld.spec;
import static dev.ashlar.master.state.StateFixture.done;
import static dev.ashlar.master.state.StateFixture.refused;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.query.VolumeQueries;
import dev.ashlar.master.state.access.Permissions;
import dev.ashlar.master.state.access.QueryGuard;
import dev.ashlar.master.state.log.AccessCommand;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.message.AttachmentCommand;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.StoreCommand;
import dev.ashlar.protocol.message.VolumeCommand;
import dev.ashlar.protocol.message.VolumeCommand.CloneVolume;
import dev.ashlar.protocol.message.VolumeCommand.ConfigureVolume;
import dev.ashlar.protocol.message.VolumeCommand.CreateDraft;
import dev.ashlar.protocol.message.VolumeCommand.CreateVolume;
import dev.ashlar.protocol.message.VolumeCommand.Disposal;
import dev.ashlar.protocol.message.VolumeCommand.PublishDraft;
import dev.ashlar.protocol.message.VolumeCommand.RollBackVolume;
import dev.ashlar.protocol.message.VolumeLabel;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.protocol.message.VolumeRequest;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.protocol.security.IdentityRole;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** What limited credentials may do with the rows and the files of volumes. */
class VolumeRightsTest {
  private static final long GUEST = 11;

  private final RowWorld r = new RowWorld();
  private final StateFixture w = r.w;
  private final VolumeRow origin = r.create("origin");
  private final StoreCommand.Authority job = r.createStore(origin);
  private final long lane = r.addLane(job, origin, 1);
  private final long snapshot = r.absorbed(job, origin, "s", 4);
  private final VolumeRow clone = r.cloneOf(snapshot, "vm-1");

  @AfterEach
  void checkRows() {
    r.check();
  }

  private static Caller limitedTo(String volume) {
    return new Caller("guest", 0, 0, "", volume);
  }

  private MasterReply ask(Caller caller, VolumeRequest request) {
    return w.tables(t -> new VolumeQueries(t, caller).answer(request));
  }

  private List<String> listed(Caller caller) {
    return ((VolumeReply.Page) ask(caller, new VolumeRequest.ListVolumes(0)))
        .volumes().stream().map(volume -> volume.row().name()).toList();
  }

  private boolean mayRead(Caller caller, long inode) {
    Boolean readable = w.tables(t -> new Permissions(t, caller).mayRead(inode));
    return readable;
  }

  @Test
  void cloneReachesNothingOfItsOrigin() {
    Caller guest = limitedTo("vm-1");
    r.connect(GUEST, guest, IdentityRole.CLIENT);
    VolumeRow draft = r.draft("origin");
    ExtentRequest.Pin pin = new ExtentRequest.Pin(snapshot, r.v.attr(snapshot).version());
    for (Command command :
        List.of(
            new CreateVolume(spec("other"), RowWorld.BYTES),
            new CreateDraft(spec("origin"), null, null),
            new CreateDraft(spec("vm-1"), pin, null),
            new CloneVolume(spec("vm-1"), snapshot),
            new PublishDraft(draft.id(), origin.log(), null, null),
            new RollBackVolume(origin.id(), origin.log(), snapshot, null),
            new ConfigureVolume(origin.id(), origin.log(), origin.settings(), origin.settings()),
            renaming(origin, "vm-1"),
            renaming(clone, "other"),
            removing(origin, Disposal.KEEP),
            removing(draft, Disposal.DISCARD),
            r.snapshotting(origin, "t"),
            r.v.freezing(new ExtentCommand.Freeze.File(lane, "vm-1@t")),
            new Command.Unlink(r.directory, "origin@s"),
            new Command.Mknod(r.directory, "vm-1@t", 0600, 0, 0, ""),
            new Command.SetXattr(clone.log(), VolumeLabel.ATTRIBUTE, new byte[1], false, false),
            new ExtentCommand.SetFilePolicy(lane, ExtentWorld.CODED))) {
      refused(ErrorCode.PERMISSION, w.client(GUEST, command));
    }
    refused(
        ErrorCode.INVALID,
        w.client(GUEST, new RollBackVolume(clone.id(), clone.log(), snapshot, null)));
    assertEquals(List.of("vm-1"), listed(guest));
    assertThrows(
        Refusal.class, () -> ask(guest, new VolumeRequest.ListVolumeSnapshots(origin.id(), 0)));
    assertEquals(
        List.of(true, true, false, false, false),
        Stream.of(r.addLane(job, clone, 2), r.index(job.store()), lane, snapshot, origin.log())
            .map(inode -> mayRead(guest, inode))
            .toList());
    assertFalse(mayRead(limitedTo("stranger"), r.index(job.store())));
  }

  @Test
  void laterVolumeOfTheSameNameDoesNotOwnTheLanesOfTheEarlier() {
    assertTrue(mayRead(limitedTo("origin"), lane));
    r.change(removing(origin, Disposal.DELETE));
    r.change(renaming(clone, "origin"));
    assertFalse(mayRead(limitedTo("origin"), lane));
    assertTrue(mayRead(limitedTo("ori*"), lane));
  }

  @Test
  void grantsOfOneVolumeDoNotPassForThoseOfAnother() {
    Caller guest = limitedTo("vm-*");
    r.connect(GUEST, guest, IdentityRole.CLIENT);
    grant(guest, clone);
    grant(guest, r.cloneOf(r.absorbed(job, origin, "t", 5), "vm-2"));
    assertEquals(
        new MasterReply.Done(),
        ask(limitedTo("origin"), new VolumeRequest.CheckGrants(snapshot, job.store())));
  }

  private void grant(Caller guest, VolumeRow volume) {
    VolumeRequest check = new VolumeRequest.CheckGrants(volume.log(), job.store());
    done(w.client(GUEST, new AttachmentCommand.RequestGrants(job.store())));
    assertReason(
        ErrorReason.NOT_GRANTED, assertThrows(Refusal.class, () -> ask(guest, check)).reply());
    done(w.ask(new StoreCommand.PutGrants(job, volume.id(), volume.log(), List.of(), true)));
    done(ask(guest, check));
  }

  @Test
  void onlyItsRemoverCoversAKeptVolumeUntilARevocation() {
    Caller tenant = limitedTo("vm-1");
    Caller successor = new Caller("successor", 0, 0, "", "vm-1");
    r.connect(GUEST, tenant, IdentityRole.CLIENT);
    r.connect(12, successor, IdentityRole.CLIENT);
    VolumeRow kept =
        ((VolumeReply.Changed) w.client(GUEST, removing(clone, Disposal.KEEP))).volume();
    assertEquals(List.of("vm-1"), listed(tenant));
    MasterRequest label = new MasterRequest.GetXattr(kept.log(), VolumeLabel.ATTRIBUTE);
    assertInstanceOf(
        MasterReply.Bytes.class, w.tables(t -> new QueryGuard(t, tenant).answer(label)));

    Command undelete = renaming(kept, "vm-1");
    refused(ErrorCode.PERMISSION, w.client(12, undelete));
    assertEquals(List.of(), listed(successor));
    assertFalse(mayRead(successor, kept.log()));

    var _ = w.apply(new AccessCommand.Revoke("guest", 1_000));
    refused(ErrorCode.PERMISSION, w.client(GUEST, undelete));
    assertInstanceOf(VolumeReply.Changed.class, w.ask(undelete));
  }

  @Test
  void limitedCredentialsCannotRaiseThePolicyOfOthers() {
    String strong = "mirror-3";
    StateFixture.attr(w.ask(new ExtentCommand.SetFilePolicy(origin.log(), "mirror-2")));
    StateFixture.attr(w.ask(new ExtentCommand.SetFilePolicy(clone.log(), "mirror-2")));
    r.connect(GUEST, limitedTo("vm-*"), IdentityRole.CLIENT);
    long own = r.absorbed(job, clone, "own", 5);
    VolumeCommand.Spec spec = new VolumeCommand.Spec("vm-2", strong, "", null, 0, 0);
    VolumeRow draft =
        r.change(
            new CreateDraft(new VolumeCommand.Spec("vm-1", strong, "", null, 0, 0), null, null));
    List<Command> raises =
        List.of(
            new ExtentCommand.SetFilePolicy(clone.log(), strong),
            new ExtentCommand.SetFilePolicy(own, strong),
            new CloneVolume(spec, own),
            new CreateDraft(spec, new ExtentRequest.Pin(own, r.v.attr(own).version()), null),
            new PublishDraft(draft.id(), clone.log(), null, null));
    for (Command command : raises) {
      refused(ErrorCode.PERMISSION, w.client(GUEST, command));
    }
    assertEquals("mirror-2", r.v.attr(clone.log()).policy());

    StateFixture.attr(w.client(GUEST, new ExtentCommand.SetFilePolicy(clone.log(), "mirror-1")));
    StateFixture.attr(w.client(GUEST, new ExtentCommand.SetFilePolicy(clone.log(), "mirror-2")));
    r.change(removing(origin, Disposal.DELETE));
    StateFixture.attr(w.client(GUEST, raises.getFirst()));
  }

  @Test
  void storeIsNeverWeakerThanAVolumeOfIt() {
    Command lowering = new ExtentCommand.SetFilePolicy(lane, "mirror-1");
    StateFixture.attr(w.ask(new ExtentCommand.SetFilePolicy(lane, "mirror-2")));
    StateFixture.attr(w.ask(new ExtentCommand.SetFilePolicy(clone.log(), "mirror-2")));
    StateFixture.attr(w.ask(new ExtentCommand.SetFilePolicy(origin.log(), "mirror-1")));
    refused(ErrorCode.PERMISSION, w.ask(lowering));
    assertEquals("mirror-1", r.v.attr(r.cloneOf(snapshot, "vm-2").log()).policy());

    StateFixture.attr(w.ask(new ExtentCommand.SetFilePolicy(clone.log(), "mirror-1")));
    StateFixture.attr(w.ask(lowering));
  }
}
