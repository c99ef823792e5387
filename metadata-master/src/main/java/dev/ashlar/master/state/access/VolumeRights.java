package dev.ashlar.master.state.access;

import dev.ashlar.master.state.catalog.StoreTable;
import dev.ashlar.master.state.catalog.VolumeTable;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.internal.names.ReceiveMarker;
import dev.ashlar.protocol.internal.volume.PolicyStrength;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.StoreFileRow;
import dev.ashlar.protocol.message.VolumeCommand;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.protocol.message.VolumeSnapshotRow;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** What a restricted caller may do with volumes, as their rows decide it. */
public record VolumeRights(Tables t, Caller caller, Permissions permissions) {

  public VolumeRights(Tables t, Caller caller) {
    this(t, caller, new Permissions(t, caller));
  }

  private VolumeTable volumes() {
    return new VolumeTable(t);
  }

  private VolumeScope scope() {
    return permissions.volumes();
  }

  public boolean mayRead(VolumeRow volume) {
    return scope().mayRead(volume);
  }

  /** The volumes of a store that the caller may read. */
  public Stream<VolumeRow> membersOf(long store) {
    return scope().membersOf(store);
  }

  /** What the row of a volume records when the caller removes it. */
  public VolumeRow.Removal removal(long timeMs, byte[] schedule) {
    return new VolumeRow.Removal(
        timeMs,
        caller.volume().isEmpty() ? "" : caller.name(),
        caller.volume(),
        RevocationTable.revokedUntilMs(t, caller.name()),
        schedule);
  }

  /** Passes for a volume that is gone, so that its command fails with a better reason. */
  public void requireWrite(long volume) {
    VolumeRow row = volumes().find(volume);
    if (row != null && !scope().allows(row, Mode.WRITE)) {
      permissions.require(row.log(), Mode.WRITE);
    }
  }

  /** Like {@link #requireWrite}, for a command that removes or replaces the volume's file. */
  public void requireOwner(long volume) {
    VolumeRow row = volumes().find(volume);
    if (row != null && !scope().isWithinLimit(row)) {
      permissions.require(volumes().directory(), Mode.WRITE | Mode.SEARCH);
      permissions.requireOwner(Inodes.existing(t, row.log()), "remove, rename or replace it");
    }
  }

  /** Requires the right to read a volume, a snapshot, or a log in the snapshot of a directory. */
  public void requireRead(long subject) {
    VolumeRow row = volumes().find(subject);
    long log = row == null ? subject : row.log();
    if (t.inode(log) != null || SnapshotIds.isFrozen(log)) {
      permissions.require(log, Mode.READ);
    }
  }

  /** Requires the right to give a volume this name. */
  public void requireName(String name) {
    if (!scope().covers(name)) {
      long directory = volumes().directory();
      var _ = permissions.requireLookup(permissions.directory(directory), name);
      permissions.require(directory, Mode.WRITE | Mode.SEARCH);
    }
  }

  /**
   * The lane with an inode, which may be in a snapshot, if the caller may read only its grants
   * there.
   */
  public @Nullable StoreFileRow foreignLane(long id) {
    StoreFileRow file = new StoreTable(t).file(SnapshotIds.inode(id));
    return file != null
            && file.kind() == StoreFileRow.Kind.LANE
            && !permissions.mayRead(id)
            && permissions.allows(id, Permissions.STAT)
        ? file
        : null;
  }

  /** Whether a volume has all its grants in a store. */
  public boolean hasGrants(VolumeRow volume, long store) {
    StoreTable.GrantState state = new StoreTable(t).grants(volume.id(), store);
    return state != null && state.complete();
  }

  /**
   * Refuses if a log needs grants that its volume lacks. Those of the caller's other volumes may
   * open the same lanes, but for other blocks.
   */
  public void requireGrants(long log, long store) {
    VolumeRow volume = volumes().ofFile(log);
    if (volume == null || !mayRead(volume) || hasGrants(volume, store)) {
      return;
    }
    StoreTable stores = new StoreTable(t);
    if (IntStream.of(volumes().content(log).lanes())
            .mapToObj(lane -> stores.file(store, StoreFileRow.Kind.LANE, lane))
            .anyMatch(file -> file != null && foreignLane(file.inode()) != null)
        && membersOf(store).anyMatch(member -> member.id() == volume.id())) {
      throw notGranted();
    }
  }

  /**
   * Refuses a policy that would become that of a store with the volumes of others.
   *
   * @param file a volume or a snapshot that is to get the policy, or a clone of which is; any other
   *     file passes
   * @param policy empty for the one that it has
   */
  public void requirePolicy(long file, String policy) {
    VolumeRow volume = volumes().ofFile(file);
    if (volume == null || policy.isEmpty()) {
      return;
    }
    Policy wanted = Inodes.policy(policy);
    Predicate<VolumeRow> weaker =
        member -> PolicyStrength.ORDER.compare(volumes().policyOf(member), wanted) < 0;
    if (weaker.test(volume)
        && storesOf(volume)
            .map(store -> new StoreTable(t).volumes(store, StoreTable.MAX_SEARCHED))
            .anyMatch(members ->
                members.stream().allMatch(weaker)
                    && !members.stream().allMatch(member -> scope().allows(member, Mode.WRITE)))) {
      throw new Refusal(
          ErrorCode.PERMISSION,
          "Volume %s shares data with volumes that these credentials cannot change, and that data would get %s too; ask an administrator to set this policy"
              .formatted(volume.name(), wanted));
    }
  }

  private Stream<Long> storesOf(VolumeRow volume) {
    return Stream.concat(
            Stream.of(volume.content()),
            volumes().snapshots(volume.id(), 0, StoreTable.MAX_SEARCHED).stream()
                .map(VolumeSnapshotRow::content))
        .map(content -> content.newest().store())
        .distinct();
  }

  public static Refusal notGranted() {
    return new Refusal(
        ErrorCode.PERMISSION,
        ErrorReason.NOT_GRANTED,
        "",
        "The file has the data of another volume, and these credentials have no grant for it");
  }

  /** Checks a command, and returns it with the owner that the caller may give a new volume. */
  public Command permit(VolumeCommand command) {
    switch (command) {
      case VolumeCommand.CreateVolume m -> {
        return new VolumeCommand.CreateVolume(permit(m.spec()), m.bytes());
      }
      case VolumeCommand.CloneVolume m -> {
        requireRead(m.snapshot());
        requirePolicy(m.snapshot(), m.spec().policy());
        return new VolumeCommand.CloneVolume(permit(m.spec()), m.snapshot());
      }
      case VolumeCommand.CreateDraft m -> {
        ExtentRequest.Pin source = m.source();
        if (source != null) {
          requireRead(source.inode());
          requirePolicy(source.inode(), m.spec().policy());
        }
        VolumeRow earlier = volumes().ofEntry(m.spec().name() + "@" + ReceiveMarker.NAME);
        if (earlier != null && m.transfer() != null) {
          requireOwner(earlier.id());
        }
        return new VolumeCommand.CreateDraft(permit(m.spec()), source, m.transfer());
      }
      case VolumeCommand.PublishDraft m -> {
        requireOwner(m.draft());
        VolumeRow replaced = volumes().ofFile(m.log());
        if (replaced != null) {
          requireOwner(replaced.id());
          requirePolicy(m.log(), volumes().policyOf(volumes().existing(m.draft())).toString());
        }
      }
      case VolumeCommand.RenameVolume m -> {
        requireOwner(m.volume());
        requireName(m.name());
      }
      case VolumeCommand.RemoveVolume m -> {
        permissions.allowOnly(m.disposal() != VolumeCommand.Disposal.DELETE_COPY, m);
        requireOwner(m.volume());
      }
      case VolumeCommand.RollBackVolume m -> requireOwner(m.volume());
      case VolumeCommand.SaveTransfer m -> requireWrite(m.draft());
      case VolumeCommand.ConfigureVolume m -> requireWrite(m.volume());
      case VolumeCommand.NoteSharing m -> requireWrite(m.volume());
      case VolumeCommand.AddCopiedFile m -> throw permissions.closed(m);
    }
    return command;
  }

  private VolumeCommand.Spec permit(VolumeCommand.Spec spec) {
    requireName(spec.name());
    return caller.uid() == 0
        ? spec
        : new VolumeCommand.Spec(
            spec.name(), spec.policy(), spec.manager(), spec.origin(), caller.uid(), caller.gid());
  }
}
