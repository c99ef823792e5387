package dev.ashlar.client;

import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.MasterClient;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.message.TreeReply.Snapshot;
import dev.ashlar.protocol.message.TreeRequest;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.NullMarked;

/**
 * The snapshots of directories. Get this object from {@link AshlarFileSystem#snapshots}. It needs
 * feature level 4, and is thread-safe.
 *
 * <p>A snapshot is read like any other directory, from its {@linkplain Snapshot#root root} or under
 * the path {@code DIR/.snapshots/NAME}. Its files can be cloned.
 */
@NullMarked
public final class Snapshots {
  /** Receives the items of a paged answer. */
  @FunctionalInterface
  public interface Visitor<T> {
    void visit(T item) throws IOException;
  }

  private final ClientServices services;

  Snapshots(ClientServices services) {
    this.services = services;
  }

  private MasterClient masters() throws AshlarException {
    FeatureLevel.require(services.level().current(), FeatureLevel.STEPWISE, "A directory snapshot");
    return services.masters();
  }

  /** Freezes a tree atomically, with every acknowledged fsync and all that mounts have queued. */
  public Snapshot create(long directory, String name) throws AshlarException {
    return create(
        new TreeCommand.CreateSnapshot(
            directory, name, services.world().secure().nextLong(), true, 0));
  }

  /** Like {@link #create(long, String)}, with all choices of the command. */
  public Snapshot create(TreeCommand.CreateSnapshot command) throws AshlarException {
    SnapshotNames.check(command.name());
    return masters().submit(command, TreeReply.SnapshotPage.class).snapshots().getFirst();
  }

  /** Removes a snapshot. Its space comes back in the background, and open files stay readable. */
  public void delete(long directory, String name) throws AshlarException {
    masters().submit(new TreeCommand.DeleteSnapshot(directory, name), MasterReply.Done.class);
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

  /** Fails with NOT_FOUND if the directory has no such snapshot. */
  public Snapshot get(long directory, String name) throws AshlarException {
    return list(directory).stream()
        .filter(snapshot -> snapshot.name().equals(name))
        .findFirst()
        .orElseThrow(() ->
            new AshlarException(
                ErrorCode.NOT_FOUND,
                "There is no snapshot '"
                    + name
                    + "' of this directory: see 'ashlar snapshot list'"));
  }

  /** Sets or removes a schedule, which the leading master follows. */
  public void schedule(TreeCommand.SetSchedule schedule) throws AshlarException {
    masters().submit(schedule, MasterReply.Done.class);
  }

  /** The schedules of directories and volumes; none below feature level 4. */
  public List<TreeReply.Schedule> schedules() throws AshlarException {
    return services.level().recentlyAtLeast(FeatureLevel.STEPWISE)
        ? services
            .masters()
            .query(new TreeRequest.ListSchedules(), TreeReply.Schedules.class)
            .schedules()
        : List.of();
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

  /** The attributes that a file has in the newest snapshot above it, if it is in that one. */
  public Optional<Attr> newestFrozen(long inode) throws AshlarException {
    try {
      return services.level().recentlyAtLeast(FeatureLevel.STEPWISE)
          ? Optional.of(
              services
                  .masters()
                  .query(new TreeRequest.GetFrozenAttr(inode), MasterReply.AttrReply.class)
                  .attr())
          : Optional.empty();
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.NOT_FOUND) {
        throw e;
      }
      return Optional.empty();
    }
  }
}
