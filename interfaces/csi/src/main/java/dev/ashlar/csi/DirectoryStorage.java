package dev.ashlar.csi;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.tree.QuotaLimits;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.names.ClusterDirectories;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.replication.Trees;
import java.io.IOException;
import java.time.Instant;
import java.util.Map;
import java.util.OptionalLong;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Implements CSI volumes as directories that nodes can share. A quota sets their size. */
record DirectoryStorage(AshlarFileSystem fs) implements Storage {
  private static final String READY = ClusterDirectories.CSI_CLAIMS;
  private static final String UNFINISHED = Records.ROOT + "/unfinished";

  static String path(Id volume) {
    return READY + "/" + volume.name();
  }

  private long inode(Id volume) throws AshlarException {
    return fs.resolve(path(volume)).attr().inode();
  }

  private Trees trees() {
    return new Trees(fs, RealWorld.INSTANCE, true);
  }

  @Override
  public OptionalLong size(Id volume) throws AshlarException {
    Attr found = Records.find(fs, path(volume)).orElse(null);
    return found == null
        ? OptionalLong.empty()
        : OptionalLong.of(
            QuotaLimits.own(fs, found.inode()).map(TreeReply.Quota::maxBytes).orElse(0L));
  }

  @Override
  public Map<String, Instant> snapshots(Id volume) throws AshlarException {
    return Records.find(fs, path(volume)).isEmpty()
        ? Map.of()
        : fs.snapshots().list(inode(volume)).stream()
            .collect(
                Collectors.toMap(
                    TreeReply.Snapshot::name,
                    snapshot -> Instant.EPOCH.plusNanos(snapshot.createdNs())));
  }

  @Override
  public void create(Id volume, long bytes, String policy, @Nullable Id source) throws IOException {
    if (Records.find(fs, path(volume)).isPresent()) {
      return;
    }
    if (!policy.isEmpty()
        && Policy.parse(policy).ssd()
        && fs.admin().space(policy).usableFreeBytes() == 0) {
      throw new AshlarException(
          ErrorCode.NO_SPACE, "The SSDs are too few or too full for policy " + policy);
    }
    deleteUnfinished(volume);
    long unfinished = fs.mkdirs(UNFINISHED, 0700).inode();
    long directory = fs.mkdir(unfinished, volume.name(), 0777).inode(); // pods run as any user
    if (source != null) {
      trees().cloneInto(fs.snapshots().get(inode(source), source.snapshot()), directory);
    }
    if (!policy.isEmpty()) {
      fs.setxattr(directory, "ashlar.policy", policy.getBytes(UTF_8), false, false);
    }
    fs.quotas().set(directory, bytes, 0);
    fs.rename(
        unfinished, volume.name(), fs.mkdirs(READY, 0755).inode(), volume.name(), true, false);
  }

  @Override
  public void grow(Id volume, long bytes) throws AshlarException {
    long directory = inode(volume);
    long files = QuotaLimits.own(fs, directory).map(TreeReply.Quota::maxFiles).orElse(0L);
    fs.quotas().set(directory, bytes, files);
  }

  @Override
  public void delete(Id volume) throws IOException {
    deleteUnfinished(volume);
    if (Records.find(fs, path(volume)).isPresent()) {
      trees().delete(fs.resolve(READY).attr().inode(), volume.name());
    }
  }

  @Override
  public void requireDeletable(Id volume) throws IOException {
    if (Records.find(fs, path(volume)).isPresent()) {
      trees().requireRemovableBelow(inode(volume));
    }
  }

  private void deleteUnfinished(Id volume) throws IOException {
    Attr left = Records.find(fs, UNFINISHED + "/" + volume.name()).orElse(null);
    if (left != null) {
      for (TreeReply.Snapshot snapshot : fs.snapshots().list(left.inode())) {
        fs.snapshots().delete(left.inode(), snapshot.name());
      }
      trees().delete(fs.resolve(UNFINISHED).attr().inode(), volume.name());
    }
  }

  @Override
  public void createSnapshot(Id snapshot) throws AshlarException {
    if (!snapshots(snapshot.volume()).containsKey(snapshot.snapshot())) {
      var _ = fs.snapshots().create(inode(snapshot), snapshot.snapshot());
    }
  }

  @Override
  public void deleteSnapshot(Id snapshot) throws AshlarException {
    if (Records.find(fs, path(snapshot)).isPresent()) {
      for (TreeReply.Snapshot found : fs.snapshots().list(inode(snapshot))) {
        if (found.name().equals(snapshot.snapshot())) {
          fs.guard()
              .snapshot(found)
              .run(() -> fs.snapshots().delete(found.directory(), found.name()));
        }
      }
    }
  }

  @Override
  public void unschedule(Id volume) throws AshlarException {
    for (TreeReply.Schedule schedule : fs.snapshots().schedules()) {
      if (schedule.path().equals(path(volume))) {
        fs.snapshots().schedule(new TreeCommand.SetSchedule(schedule.directory(), "", 0, 0));
      }
    }
  }
}
