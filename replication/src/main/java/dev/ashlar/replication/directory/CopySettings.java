package dev.ashlar.replication.directory;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.transfer.Replica.Point;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.BucketSettings.DefaultRetention;
import dev.ashlar.protocol.message.ObjectLock;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.protocol.message.TreeCommand.ConfigureSchedule;
import dev.ashlar.protocol.message.TreeReply;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;

/**
 * Copies a directory's settings from the source of a replication job to its copy: the buckets'
 * default retentions, the snapshot schedules and the lifecycle rules. The schedules and rules are
 * paused at the copy. Quotas are only recorded in the {@link CopyNote}. A setting is removed only
 * if replication has once copied it between the two sides.
 */
public final class CopySettings {
  private static final String SCHEDULE = "schedule ";
  private static final String RULES = "rules ";
  private static final String QUOTA = "quota ";
  private static final String RETENTION = "retention ";

  private final DirectorySide from;
  private final DirectorySide to;
  private final long tree;
  private final Set<String> shared = new HashSet<>();
  private final List<String> settings = new ArrayList<>();
  private final List<String> lacks;

  private CopySettings(DirectorySide from, DirectorySide to, long tree, List<String> lacks) {
    this.from = from;
    this.to = to;
    this.tree = tree;
    this.lacks = new ArrayList<>(lacks);
  }

  /** Returns all that the copy lacks, for people. */
  public static List<String> copy(
      DirectorySide from, DirectorySide to, Point round, CopyLocks.Result locks)
      throws IOException {
    CopySettings job = new CopySettings(from, to, from.root(round.guid()), locks.lacks());
    CopyNote own = CopyNote.read(from.fs(), from.top());
    job.shared.addAll(own.settings());
    job.shared.addAll(CopyNote.read(to.fs(), to.top()).settings());
    job.copySchedules();
    job.copyRules();
    job.copyRetentions();
    // A copy that is itself a source has not set the quotas that it was sent.
    Map<String, CopyNote.Quota> quotas = new TreeMap<>();
    own.quotas().forEach(quota -> quotas.put(quota.path(), quota));
    from.byPath(job.tree, from.fs().quotas().list(), TreeReply.Quota::directory)
        .forEach((path, quota) ->
            quotas.put(path, new CopyNote.Quota(path, quota.maxBytes(), quota.maxFiles())));
    var present = to.byPath(to.top(), to.fs().quotas().list(), TreeReply.Quota::directory);
    present.keySet().removeIf(path -> !job.shared.contains(QUOTA + path));
    // A promotion removes those that the source lacks.
    present.keySet().forEach(path -> quotas.putIfAbsent(path, new CopyNote.Quota(path, 0, 0)));
    quotas.keySet().forEach(path -> job.settings.add(QUOTA + path));
    new CopyNote(
            round.guid(), List.copyOf(quotas.values()), job.settings, job.lacks, locks.hasGaps())
        .write(to.fs(), to.top());
    if (to.managesBuckets()) { // the note has them now, and they would stop later rounds
      for (TreeReply.Quota quota : present.values()) {
        to.fs().quotas().liftReplicated(quota.directory());
      }
    }
    return job.lacks;
  }

  /** The same for a volume, which has only a schedule. It never ends one. */
  public static void copySchedule(
      AshlarFileSystem from, String volume, AshlarFileSystem to, String copy)
      throws AshlarException {
    List<ConfigureSchedule> present = schedules(to, copy);
    for (ConfigureSchedule schedule : schedules(from, volume)) {
      ConfigureSchedule wanted =
          moved(schedule, to.resolve(VolumeFiles.DIRECTORY).attr().inode(), copy);
      if (!present.contains(wanted)) {
        to.snapshots().configure(wanted);
      }
    }
  }

  private static List<ConfigureSchedule> schedules(AshlarFileSystem fs, String volume)
      throws AshlarException {
    return fs.snapshots().scheduleDetails().stream()
        .map(TreeReply.ScheduleDetails::settings)
        .filter(schedule -> schedule.volume().equals(volume))
        .toList();
  }

  private static ConfigureSchedule moved(ConfigureSchedule s, long directory, String volume) {
    return new ConfigureSchedule(directory, volume, s.everyMs(), s.keep(), s.retain(), s.lockMs());
  }

  private void copySchedules() throws AshlarException {
    var wanted = from.byPath(tree, schedules(from.fs(), ""), ConfigureSchedule::directory);
    var present = to.byPath(to.top(), schedules(to.fs(), ""), ConfigureSchedule::directory);
    for (String path : paths(SCHEDULE, wanted.keySet(), present.keySet())) {
      long directory = Objects.requireNonNull(to.find(to.top(), path)).inode();
      ConfigureSchedule schedule =
          moved(
              wanted.getOrDefault(path, new ConfigureSchedule(0, "", 0, 0, "none", 0)),
              directory,
              "");
      if (!schedule.equals(present.get(path))
          && !Calls.attempt(
              () -> to.fs().snapshots().configure(schedule),
              ErrorCode.INVALID,
              ErrorCode.TOO_LARGE,
              ErrorCode.PERMISSION)) {
        lacks.add("the snapshot schedule of " + from.absolute(path) + ", which exceeds its limits");
      }
    }
  }

  private void copyRules() throws AshlarException {
    if (!from.managesBuckets()) {
      return;
    }
    var wanted = from.byPath(tree, from.versions().lifecycles(), ObjectReply.Lifecycle::bucket);
    if (!to.managesBuckets()) {
      lacks.addAll(
          wanted.isEmpty()
              ? List.of()
              : List.of("the lifecycle rules, which need credentials without limits"));
      return;
    }
    var present = to.byPath(to.top(), to.versions().lifecycles(), ObjectReply.Lifecycle::bucket);
    for (String path : paths(RULES, wanted.keySet(), present.keySet())) {
      ObjectReply.Lifecycle listed = wanted.get(path);
      byte[] rules =
          listed == null ? new byte[0] : from.versions().lifecycle(listed.bucket()).rules();
      long bucket = Objects.requireNonNull(to.find(to.top(), path)).inode();
      if (!Arrays.equals(rules, to.versions().lifecycle(bucket).rules())) {
        to.versions().setLifecycle(bucket, rules);
      }
    }
  }

  private void copyRetentions() throws AshlarException {
    if (!from.managesBuckets() || !to.managesBuckets()) {
      return;
    }
    var wanted = from.lockBuckets(tree);
    var present = to.lockBuckets(to.top());
    wanted.keySet().retainAll(present.keySet());
    wanted.values().removeIf(bucket -> bucket.retention().equals(DefaultRetention.NONE));
    for (String path : paths(RETENTION, wanted.keySet(), present.keySet())) {
      ObjectReply.LockBucket own = Objects.requireNonNull(present.get(path));
      ObjectReply.LockBucket source = wanted.get(path);
      DefaultRetention retention = source == null ? DefaultRetention.NONE : source.retention();
      boolean limited = source != null && source.limited();
      if (!retention.equals(own.retention()) || limited != own.limited()) {
        to.versions().setBucketLock(own.inode(), retention, limited);
      }
      if (retention.mode() == ObjectLock.Mode.COMPLIANCE
          && (limited
              ? !Calls.attempt(
                  () -> to.versions().checkLimitedTerm(retention.termMs()), ErrorCode.INVALID)
              : retention.termMs() > to.maxLockMs())) {
        lacks.add(
            "the full default retention of "
                + from.absolute(path)
                + ", which its longest term of locks cuts");
      }
    }
  }

  /** The paths of the copy at which a kind of setting has to be set or removed. */
  private Set<String> paths(String kind, Set<String> wanted, Set<String> present) {
    Set<String> paths = new TreeSet<>(wanted);
    wanted.forEach(path -> settings.add(kind + path));
    present.stream().filter(path -> shared.contains(kind + path)).forEach(paths::add);
    return paths;
  }

  /** Sets the quotas of a copy that takes over. Returns what it lacks, for people. */
  public static List<String> activate(DirectorySide copy, Point round, Consumer<String> notices)
      throws AshlarException {
    CopyNote note = CopyNote.read(copy.fs(), copy.top());
    List<String> lacks = new ArrayList<>(note.lacks());
    if (note.equals(CopyNote.NONE)) {
      return List.of(
          "all locks, lifecycle rules, quotas and schedules, because no round has brought them");
    }
    if (note.lockedUpTo() != round.guid()) {
      lacks.add("the object locks and settings of the last round, which was cut short");
    }
    for (CopyNote.Quota quota : note.quotas()) {
      Attr directory = copy.find(copy.top(), quota.path());
      if (directory != null && directory.isDirectory()) {
        if (!Calls.attempt(
            () ->
                copy.fs()
                    .quotas()
                    .setReplicated(directory.inode(), quota.maxBytes(), quota.maxFiles()),
            ErrorCode.PERMISSION)) {
          lacks.add(
              "the quotas of the source. To set them, run "
                  + ShellWords.command("ashlar promote %s", copy.path())
                  + " there as an admin");
          return lacks;
        }
        notices.accept(
            copy.absolute(quota.path())
                + (quota.maxBytes() == 0 && quota.maxFiles() == 0
                    ? " has no quota, like its source"
                    : " has the quota of its source"));
      }
    }
    new CopyNote(note.lockedUpTo(), List.of(), note.settings(), note.lacks(), note.hasGaps())
        .write(copy.fs(), copy.top());
    return lacks;
  }
}
