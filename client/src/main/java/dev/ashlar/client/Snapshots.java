package dev.ashlar.client;

import dev.ashlar.client.internal.session.ClientLease;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.MasterClient;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.names.ReceiveMarker;
import dev.ashlar.protocol.internal.names.Retention;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ClockReading;
import dev.ashlar.protocol.message.JobNote;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.ReplicaState;
import dev.ashlar.protocol.message.SecurityRequest;
import dev.ashlar.protocol.message.SiteJob;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.message.TreeReply.Snapshot;
import dev.ashlar.protocol.message.TreeRequest;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The snapshots of directories. Get this object from {@link AshlarFileSystem#snapshots}.
 * Thread-safe.
 *
 * <p>A snapshot is read like any other directory, from its {@linkplain Snapshot#root root} or under
 * the path {@code DIR/.snapshots/NAME}. Its files can be cloned.
 */
public final class Snapshots {
  /** Receives the items of a paged answer. */
  @FunctionalInterface
  public interface Visitor<T> {
    /** Handles the next item. An exception ends the visit. */
    void visit(T item) throws IOException;
  }

  /** A hold that ends when it is closed, or soon after its client dies. */
  @FunctionalInterface
  public interface Hold extends AutoCloseable {
    @Override
    void close();
  }

  private final ClientServices services;

  Snapshots(ClientServices services) {
    this.services = services;
  }

  private MasterClient masters() {
    return services.masters();
  }

  /** Freezes a tree atomically, with every acknowledged fsync and all that mounts have queued. */
  public Snapshot create(long directory, String name) throws AshlarException {
    return create(current(directory, name));
  }

  /**
   * Creates and {@linkplain #lock locks} a snapshot in one step.
   *
   * @param lock zero for none
   */
  public Snapshot create(long directory, String name, Duration lock) throws AshlarException {
    ReceiveMarker.requireOther(name);
    return create(current(directory, name), lock);
  }

  /** Like {@link #create(long, String)}, with all choices of the command. */
  public Snapshot create(TreeCommand.CreateSnapshot command) throws AshlarException {
    return create(command, Duration.ZERO);
  }

  /** Like {@link #create(long, String, Duration)}, with all choices of the command. */
  public Snapshot create(TreeCommand.CreateSnapshot command, Duration lock) throws AshlarException {
    SnapshotNames.check(command.name());
    TreeReply.SnapshotPage created =
        lock.isZero()
            ? masters().submit(command, TreeReply.SnapshotPage.class)
            : masters()
                .submit(
                    new TreeCommand.CreateLockedSnapshot(command, millis(lock), ClockReading.NONE),
                    TreeReply.SnapshotPage.class);
    return created.snapshots().getFirst();
  }

  /** Converts to milliseconds. An overflow saturates, so that the masters refuse the term. */
  private static long millis(Duration term) {
    return TimeUnit.MILLISECONDS.convert(term);
  }

  /**
   * Prevents the removal or change of a snapshot for a term from now. Fails with the reason
   * SNAPSHOT_LOCKED if its lock would be shortened.
   */
  public void lock(long directory, String name, Duration term) throws AshlarException {
    masters().run(new TreeCommand.LockSnapshot(directory, name, millis(term), ClockReading.NONE));
  }

  /** Fails unless the cluster allows these credentials a lock of this term. Zero always passes. */
  public void checkLockTerm(Duration term) throws AshlarException {
    if (!term.isZero()) {
      masters().confirm(new SecurityRequest.CheckLockTerm(millis(term)));
    }
  }

  /**
   * Keeps a snapshot from being removed until the holder is released.
   *
   * @param note the holder's own text of up to 512 bytes; repeating the call replaces it
   */
  public void hold(long directory, String name, String holder, String note) throws AshlarException {
    hold(directory, name, holder, note, null);
  }

  /** Like the other {@code hold}, with the state of the replication job whose last round it is. */
  public void hold(long directory, String name, String holder, String note, @Nullable JobNote job)
      throws AshlarException {
    masters().run(new TreeCommand.HoldSnapshot(directory, name, holder, note, job));
  }

  /** Ends a hold. Returns false if there is no such hold or snapshot. */
  public boolean release(long directory, String name, String holder) throws AshlarException {
    var command = new TreeCommand.ReleaseSnapshot(directory, name, holder);
    return Calls.attempt(() -> masters().run(command), ErrorCode.NOT_FOUND);
  }

  /**
   * Holds a snapshot while it is being read, for which read-only credentials suffice. Holds nothing
   * in a read-only cluster, or if the credentials cover only a part of it.
   */
  public Hold holdWhileOpen(long directory, String name) throws AshlarException {
    ClientLease lease = new ClientLease(services, Duration.ZERO);
    try {
      lease.call(epoch ->
          services
              .masters()
              .submit(
                  new TreeCommand.HoldSnapshotForSend(directory, name, epoch),
                  MasterReply.Done.class));
    } catch (AshlarException e) {
      lease.close();
      if (e.code() != ErrorCode.PERMISSION) {
        throw e;
      }
    }
    return lease::close;
  }

  /**
   * Makes this client's reads of a snapshot's inodes fail with CONFLICT once it is removed. A later
   * snapshot can get the same inode numbers. Unlike a hold, a pin outlasts any pause.
   */
  public Hold pin(TreeReply.Snapshot snapshot) {
    return services.masters().pins().pin(snapshot)::run;
  }

  /**
   * Pins all present snapshots until the client is closed. It then cannot read the inodes of later
   * ones, so this suits a program that makes one copy.
   */
  public void pinExisting() throws AshlarException {
    services.masters().pins().pinExisting();
  }

  /**
   * The id of the snapshot that an inode number refers to now. It is 0 for a live file, and after
   * the snapshot's removal until a later one gets its numbers.
   */
  public long ownerOf(long inode) throws AshlarException {
    return services.masters().pins().ownerOf(inode);
  }

  /** Guards an inode number that a program keeps for long. */
  public interface Watch {
    /** Fails with NOT_FOUND if the number has passed to a later snapshot. */
    void confirm() throws AshlarException;

    /** Returns what was just read through the number, after {@link #confirm}. */
    default <T> T confirmed(T result) throws AshlarException {
      confirm();
      return result;
    }
  }

  /** Watches an inode that was just found. Unlike a pin, it needs no closing. */
  public Watch watch(long inode) throws AshlarException {
    long first = ownerOf(inode);
    return () -> {
      long now = ownerOf(inode);
      if (now != 0 && now != first) {
        throw new AshlarException(
            ErrorCode.NOT_FOUND, "The snapshot was removed: see 'ashlar snapshot list'");
      }
    };
  }

  /** The locks and holds of a directory's snapshots, by the names of those that have any. */
  public Map<String, TreeReply.Protection> protections(long directory) throws AshlarException {
    return protections(directory, "");
  }

  /** The same for the names that have a prefix. */
  public Map<String, TreeReply.Protection> protections(long directory, String prefix)
      throws AshlarException {
    Map<String, TreeReply.Protection> byName = new TreeMap<>();
    listProtections(directory, prefix)
        .forEach(protection -> byName.put(protection.name(), protection));
    return byName;
  }

  /** The locks and holds of those listed snapshots that have any. */
  public Map<Snapshot, TreeReply.Protection> protections(List<Snapshot> listed)
      throws AshlarException {
    Map<String, Snapshot> byKey = new HashMap<>();
    listed.forEach(snapshot -> byKey.put(snapshot.directory() + "/" + snapshot.name(), snapshot));
    boolean one = listed.stream().map(Snapshot::directory).distinct().count() == 1;
    Map<Snapshot, TreeReply.Protection> found = new HashMap<>();
    for (TreeReply.Protection each : listProtections(one ? listed.getFirst().directory() : 0, "")) {
      Snapshot snapshot = byKey.get(each.directory() + "/" + each.name());
      if (snapshot != null) {
        found.put(snapshot, each);
      }
    }
    return found;
  }

  /** The locks and holds of all snapshots in the cluster, those of volumes included. */
  public List<TreeReply.Protection> protections() throws AshlarException {
    return listProtections(0, "");
  }

  /** The copies in which nothing acts by itself. */
  public TreeReply.Copies copies() throws AshlarException {
    return services.masters().query(new TreeRequest.ListCopies(), TreeReply.Copies.class);
  }

  private TreeCommand.CreateSnapshot current(long directory, String name) {
    return new TreeCommand.CreateSnapshot(
        directory, name, services.world().secure().nextLong(), true, 0);
  }

  private List<TreeReply.Protection> listProtections(long directory, String prefix)
      throws AshlarException {
    List<TreeReply.Protection> all = new ArrayList<>();
    byte[] cursor = {};
    for (boolean more = true; more; more = cursor.length > 0) {
      TreeReply.ProtectionPage page =
          services
              .masters()
              .query(
                  new TreeRequest.ListProtections(directory, prefix, cursor),
                  TreeReply.ProtectionPage.class);
      all.addAll(page.protections());
      cursor = page.next();
    }
    return all;
  }

  /** Whether a lock or a hold caused a failure. */
  public static boolean isProtected(AshlarException failure) {
    return AshlarException.hasReason(failure, ErrorReason.SNAPSHOT_LOCKED)
        || AshlarException.hasReason(failure, ErrorReason.SNAPSHOT_HELD);
  }

  /**
   * Removes a snapshot that is neither locked nor held. Its space comes back in the background, and
   * open files stay readable.
   */
  public void delete(long directory, String name) throws AshlarException {
    masters().run(new TreeCommand.DeleteSnapshot(directory, name));
  }

  /**
   * The parts that a directory or volume has in replication jobs, and those of the directories that
   * contain it.
   *
   * @param directory 0 for the whole cluster, which needs credentials without limits
   * @param volume empty for the directory itself, or the name of a volume in it
   */
  public List<ReplicaState> replicas(long directory, String volume) throws AshlarException {
    return masters()
        .query(new TreeRequest.ListReplicas(directory, volume), TreeReply.Replicas.class)
        .sides();
  }

  /** The replication jobs that cover several directories and volumes. */
  public List<SiteJob> siteJobs() throws AshlarException {
    return masters().query(new TreeRequest.ListSiteJobs(), TreeReply.SiteJobs.class).jobs();
  }

  /** The snapshots of one directory, or of all for 0. The oldest comes first. */
  public List<Snapshot> list(long directory) throws AshlarException {
    List<Snapshot> all = new ArrayList<>();
    long next = 0;
    do {
      TreeReply.SnapshotPage page =
          masters()
              .query(new TreeRequest.ListSnapshots(directory, next), TreeReply.SnapshotPage.class);
      all.addAll(page.snapshots());
      next = page.next();
    } while (next != 0);
    return List.copyOf(all.reversed());
  }

  /** Like {@link #list}, together with the {@link #safetySnapshots}. */
  public List<Snapshot> listWithSafetySnapshots(long directory) throws AshlarException {
    List<Snapshot> all = new ArrayList<>(list(directory));
    for (TreeReply.SafetySnapshot safety : safetySnapshots(directory)) {
      all.add(safety.snapshot());
    }
    all.sort(Comparator.comparingLong(Snapshot::id));
    return List.copyOf(all);
  }

  /**
   * The snapshots that {@code ashlar sync} and {@code ashlar rm} have taken before large deletions,
   * in one directory, or in all for 0. They expire by themselves, and go with their directory, so
   * {@link #list} leaves them out.
   */
  public List<TreeReply.SafetySnapshot> safetySnapshots(long directory) throws AshlarException {
    List<TreeReply.SafetySnapshot> all = new ArrayList<>();
    long next = 0;
    do {
      TreeReply.SafetySnapshots page =
          masters()
              .query(
                  new TreeRequest.ListSafetySnapshots(directory, next),
                  TreeReply.SafetySnapshots.class);
      all.addAll(page.snapshots());
      next = page.next();
    } while (next != 0);
    return List.copyOf(all);
  }

  /**
   * Takes a snapshot that expires by itself, and that only this user and the superuser can read.
   * The job and the amounts tell the runs of a routine job from a mistake. Fails with TOO_LARGE if
   * the cluster cannot keep it.
   *
   * @param prefix starts its name, which ends with the time
   * @param deletedEntries the number of entries that the caller is about to delete
   * @param lostBytes the length of the files that the caller is about to delete or replace
   * @param job is equal for the runs of one job; 0 if no later snapshot may displace this one
   */
  public Snapshot createSafetySnapshot(
      long directory, String prefix, long deletedEntries, long lostBytes, long job)
      throws AshlarException {
    List<String> taken = new ArrayList<>();
    while (true) {
      String name = SnapshotNames.unused(prefix, services.world().wallMs(), taken);
      var command =
          new TreeCommand.CreateSafetySnapshot(
              directory,
              name,
              services.world().secure().nextLong(),
              services.config().uid(),
              deletedEntries,
              lostBytes,
              job);
      TreeReply.SnapshotPage page =
          Calls.orNull(
              () -> masters().submit(command, TreeReply.SnapshotPage.class), ErrorCode.EXISTS);
      if (page != null) {
        return page.snapshots().getFirst();
      }
      taken.add(name);
    }
  }

  /**
   * The attributes that a directory had. The top of a safety snapshot shows another owner and mode,
   * which keep it private.
   */
  public Attr originalAttr(long directory) throws AshlarException {
    TreeReply.Located top = locate(directory, directory).get(SnapshotIds.inode(directory));
    if (top == null) {
      throw new AshlarException(ErrorCode.NOT_FOUND, "The snapshot has been removed");
    }
    return top.attr();
  }

  /** Fails with NOT_FOUND if the directory has no such snapshot. */
  public Snapshot get(long directory, String name) throws AshlarException {
    return listWithSafetySnapshots(directory).stream()
        .filter(snapshot -> snapshot.name().equals(name))
        .findFirst()
        .orElseThrow(() ->
            new AshlarException(
                ErrorCode.NOT_FOUND,
                "There is no snapshot '"
                    + name
                    + "' of this directory: see 'ashlar snapshot list'"));
  }

  /**
   * Deletes this very snapshot. Fails with CONFLICT if it has gone, even if another has its name.
   */
  public void delete(Snapshot snapshot) throws AshlarException {
    new Guard(services, List.of())
        .snapshot(snapshot)
        .run(() -> delete(snapshot.directory(), snapshot.name()));
  }

  /** Sets or removes a schedule, which the leading master follows. */
  public void schedule(TreeCommand.SetSchedule schedule) throws AshlarException {
    masters().run(schedule);
  }

  /** Replaces all settings of a schedule. */
  public void configure(TreeCommand.ConfigureSchedule s) throws AshlarException {
    masters().run(s);
  }

  /** The schedules of directories and volumes. */
  public List<TreeReply.Schedule> schedules() throws AshlarException {
    return listSchedules().schedules();
  }

  /** Like {@link #schedules}, with their retentions and locks. */
  public List<TreeReply.ScheduleDetails> scheduleDetails() throws AshlarException {
    TreeReply.Schedules all = listSchedules();
    List<TreeReply.ScheduleDetails> details = new ArrayList<>();
    for (TreeReply.Schedule s : all.schedules()) {
      details.add(
          new TreeReply.ScheduleDetails(
              s.path(),
              all.settings().isEmpty()
                  ? new TreeCommand.ConfigureSchedule(
                      s.directory(),
                      s.volume(),
                      s.everyMs(),
                      s.keep(),
                      Retention.NONE.toString(),
                      0)
                  : all.settings().get(details.size())));
    }
    return details;
  }

  private TreeReply.Schedules listSchedules() throws AshlarException {
    return services.masters().query(new TreeRequest.ListSchedules(), TreeReply.Schedules.class);
  }

  /** The quotas and schedules in a tree of a snapshot. */
  public List<TreeReply.FrozenSettings> settings(long frozen) throws AshlarException {
    List<TreeReply.FrozenSettings> all = new ArrayList<>();
    long next = 0;
    do {
      TreeReply.FrozenSettingsPage page =
          masters()
              .query(
                  new TreeRequest.ListFrozenSettings(frozen, next),
                  TreeReply.FrozenSettingsPage.class);
      all.addAll(page.settings());
      next = page.next();
    } while (next != 0);
    return all;
  }

  /** Gives a directory the schedule that one in a snapshot had. EXISTS if it has one already. */
  public void restoreSchedule(long directory, long frozen) throws AshlarException {
    masters().run(new TreeCommand.RestoreSchedule(directory, frozen));
  }

  /** Visits the differences between two states of a directory; see {@link TreeRequest.Compare}. */
  public void compare(long from, long to, boolean entries, Visitor<TreeReply.Difference> visitor)
      throws IOException {
    byte[] cursor = {};
    do {
      TreeReply.Differences page =
          masters()
              .query(
                  new TreeRequest.Compare(from, to, entries, cursor), TreeReply.Differences.class);
      for (TreeReply.Difference difference : page.differences()) {
        visitor.visit(difference);
      }
      cursor = page.next();
    } while (cursor.length > 0);
  }

  /**
   * Finds files below a directory, which may be in another snapshot than they are.
   *
   * @return those that are there, by {@link SnapshotIds#inode}
   */
  public Map<Long, TreeReply.Located> locate(long directory, long... inodes)
      throws AshlarException {
    Map<Long, TreeReply.Located> found = new HashMap<>();
    for (int done = 0; done < inodes.length; ) {
      TreeReply.Locations page =
          masters()
              .query(
                  new TreeRequest.LocateFiles(
                      directory,
                      Arrays.copyOfRange(
                          inodes, done, Math.min(inodes.length, done + TreeRequest.PAGE))),
                  TreeReply.Locations.class);
      page.files().forEach(file -> found.put(SnapshotIds.inode(file.attr().inode()), file));
      done += page.examined();
    }
    return found;
  }

  /** One page of the files that share data with one in a snapshot. */
  public TreeReply.Clones clones(TreeRequest.FindClones request) throws AshlarException {
    return masters().query(request, TreeReply.Clones.class);
  }

  /** The attributes that a file has in the newest snapshot above it, if it is in that one. */
  public Optional<Attr> newestFrozen(long inode) throws AshlarException {
    var query = new TreeRequest.GetFrozenAttr(inode);
    return Optional.ofNullable(
        Calls.orNull(() -> services.masters().attr(query), ErrorCode.NOT_FOUND));
  }
}
