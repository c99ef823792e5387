package dev.ashlar.maintenance;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.recall.DirectoryRecall;
import dev.ashlar.client.recall.RecallRequests;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.names.ScheduledNames;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.TreeCommand.CreateSnapshot;
import dev.ashlar.protocol.message.TreeReply.Protection;
import dev.ashlar.protocol.message.TreeReply.Snapshot;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The scheduled snapshots of one directory or volume. */
interface ScheduledHistory {
  /** In the order of their creation. */
  List<String> names() throws AshlarException;

  Map<String, Protection> protections() throws AshlarException;

  /**
   * @param replaced is removed once the new snapshot exists
   */
  void create(String name, Duration lock, @Nullable String replaced) throws AshlarException;

  void lock(String name, Duration term) throws AshlarException;

  void remove(String name) throws AshlarException;

  /**
   * Asks the unused mappings of these snapshots to end, without waiting. Returns false if none of
   * the snapshots can have a mapping.
   */
  boolean recall(List<String> names) throws AshlarException;

  /**
   * @param share this schedule's fraction of the cluster's reserve of snapshots
   * @param listed the snapshots as they were first listed; no later one of the same name is removed
   */
  record OfDirectory(
      AshlarFileSystem files,
      World world,
      long directory,
      double share,
      Map<String, Snapshot> listed)
      implements ScheduledHistory {
    OfDirectory(AshlarFileSystem files, World world, long directory, double share) {
      this(files, world, directory, share, new HashMap<>());
    }

    @Override
    public List<String> names() throws AshlarException {
      List<Snapshot> scheduled =
          files.snapshots().list(directory).stream()
              .filter(snapshot -> ScheduledNames.matches(snapshot.name()))
              .toList();
      scheduled.forEach(snapshot -> listed.putIfAbsent(snapshot.name(), snapshot));
      return scheduled.stream().map(Snapshot::name).toList();
    }

    private Snapshot listed(String name) throws AshlarException {
      Snapshot known = listed.get(name);
      return known != null ? known : files.snapshots().get(directory, name);
    }

    @Override
    public Map<String, Protection> protections() throws AshlarException {
      return files.snapshots().protections(directory);
    }

    /** Replacing in the same step also works at the limits on snapshots. */
    @Override
    public void create(String name, Duration lock, @Nullable String replaced)
        throws AshlarException {
      if (replaced == null
          && files.admin().protection().snapshots() >= CreateSnapshot.UNRESERVED
          && names().size() + 1 > share * CreateSnapshot.RESERVE) {
        throw new AshlarException(
            ErrorCode.TOO_LARGE,
            "The cluster is near its limit of snapshots, and this schedule has its share of the rest");
      }
      long id = replaced == null ? 0 : listed(replaced).id();
      var _ =
          files
              .snapshots()
              .create(
                  new CreateSnapshot(directory, name, world.secure().nextLong(), false, id), lock);
    }

    @Override
    public void lock(String name, Duration term) throws AshlarException {
      files.snapshots().lock(directory, name, term);
    }

    @Override
    public void remove(String name) throws AshlarException {
      var _ =
          files
              .guard()
              .snapshot(listed(name))
              .attempt(() -> files.snapshots().delete(directory, name));
    }

    @Override
    public boolean recall(List<String> names) throws AshlarException {
      return new DirectoryRecall(files, world, directory).request(names);
    }
  }

  record OfVolume(
      AshlarFileSystem files, World world, VolumeService volumes, long directory, String volume)
      implements ScheduledHistory {
    /** Reads a bounded number of names, because a volume's owner can create any number. */
    @Override
    public List<String> names() throws AshlarException {
      if (files.resolve(VolumeFiles.DIRECTORY).attr().inode() != directory) {
        throw new AshlarException(ErrorCode.NOT_FOUND, VolumeFiles.DIRECTORY + " was replaced");
      }
      String prefix = volume + "@" + ScheduledNames.PREFIX;
      List<MasterReply.Entry> entries = new ArrayList<>();
      for (String after = prefix;
          after.startsWith(prefix) && entries.size() < 2 * TreeCommand.SetSchedule.MAX_KEEP; ) {
        MasterReply.Entries page = files.internal().readdirCommitted(directory, after, 200);
        entries.addAll(page.entries());
        after = page.more() ? entries.getLast().name() : "";
      }
      return entries.stream()
          .filter(entry -> entry.name().startsWith(prefix))
          .sorted(Comparator.comparingLong(entry -> entry.attr().inode()))
          .map(entry -> entry.name().substring(volume.length() + 1))
          .filter(ScheduledNames::matches)
          .toList();
    }

    @Override
    public Map<String, Protection> protections() throws AshlarException {
      return volumes.protections(new VolumeRef(volume, ""));
    }

    @Override
    public void create(String name, Duration lock, @Nullable String replaced)
        throws AshlarException {
      volumes.snapshot(new VolumeRef(volume, name), lock);
      if (replaced != null) {
        remove(replaced);
      }
    }

    @Override
    public void lock(String name, Duration term) throws AshlarException {
      volumes.lock(new VolumeRef(volume, name), term);
    }

    @Override
    public void remove(String name) throws AshlarException {
      volumes.remove(new VolumeRef(volume, name));
    }

    @Override
    public boolean recall(List<String> names) throws AshlarException {
      RecallRequests recall = new RecallRequests(files, world);
      for (String name : names) {
        Calls.attempt(
            () -> recall.request(files.lookup(directory, volume + "@" + name).inode()),
            ErrorCode.NOT_FOUND);
      }
      return !names.isEmpty();
    }
  }
}
