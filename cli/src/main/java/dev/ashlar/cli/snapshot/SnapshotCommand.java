package dev.ashlar.cli.snapshot;

import dev.ashlar.cli.Action;
import dev.ashlar.cli.ActionCommand;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Json;
import dev.ashlar.cli.Sizes;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.output.JsonOutput;
import dev.ashlar.cli.output.NameLines;
import dev.ashlar.cli.output.Times;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.cli.remote.SnapshotOperand;
import dev.ashlar.cli.sync.UserRestore;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Paths;
import dev.ashlar.client.Snapshots;
import dev.ashlar.client.recall.DirectoryRecall;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.internal.names.Retention;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.protocol.security.Credentials;
import dev.ashlar.replication.Restorer;
import dev.ashlar.replication.SnapshotDiff;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.apache.commons.cli.Option;
import org.jspecify.annotations.Nullable;

/** {@code ashlar snapshot}: manages the snapshots of directories. */
public final class SnapshotCommand extends ActionCommand {
  private record Listed(
      String directory,
      String name,
      String created,
      long heldBytes,
      @Nullable String lockedUntil,
      List<String> holders,
      @Nullable String expires) {}

  private record Changed(String change, String path, @Nullable String from, String type) {}

  private record Scheduled(
      @Nullable String directory,
      @Nullable String volume,
      long everySeconds,
      int keep,
      @Nullable String retain,
      long lockSeconds) {}

  public SnapshotCommand() {
    super(
        "snapshot",
        "take, lock, compare, restore and schedule snapshots of directories",
        """
        A snapshot can be read under DIR/.snapshots/NAME. For volumes, use 'ashlar volume snapshot'.
        """,
        "ashlar snapshot create /projects@monday --lock 30d",
        "ashlar snapshot restore /projects@monday src/main.c",
        "ashlar snapshot schedule /projects --retain 24h,30d,12mo --lock 7d",
        "ashlar snapshot list /projects",
        "ashlar snapshot diff /projects@monday tuesday",
        "ashlar snapshot rm /projects@monday",
        "ashlar snapshot lock /projects@monday --for 90d",
        "ashlar snapshot hold /projects@monday audit",
        "ashlar snapshot release /projects@monday audit");
  }

  @Override
  public List<Action> subcommands() {
    return List.of(
        Action.of(
            "create DIR@NAME",
            "take a snapshot of a directory tree",
            SnapshotCommand::create,
            LockOptions.lockOption()),
        Action.of(
            "list [DIR]",
            "list the snapshots of DIR, or all, with their space, locks and holds",
            SnapshotCommand::list,
            JsonOutput.option()),
        Action.of(
            "diff DIR@OLD [NEW]",
            "list what was added, removed, changed and renamed until NEW, or until now",
            SnapshotCommand::diff,
            NameLines.option(),
            JsonOutput.option()),
        Action.of(
                "restore DIR@NAME [PATH]",
                "return DIR, or PATH within it, to the snapshot, after taking a safety snapshot",
                SnapshotCommand::restore)
            .withAliases("rollback"),
        Action.of(
            "rm DIR@NAME",
            "remove a snapshot; its space is freed in the background",
            SnapshotCommand::remove),
        Action.of(
            "lock DIR@NAME",
            "protect a snapshot from removal for a time; a lock can be extended, but never shortened",
            SnapshotCommand::lock,
            LockOptions.forOption()),
        Action.of(
            "hold DIR@NAME HOLDER",
            "keep a snapshot from being removed until HOLDER is released",
            SnapshotCommand::hold),
        Action.of(
            "release DIR@NAME HOLDER",
            "release a hold, for example one that an abandoned replication job has left",
            SnapshotCommand::release),
        Action.of(
            "schedule [DIR]",
            "create or change the snapshot schedule of DIR, or list all schedules; omitted options keep their values",
            SnapshotCommand::schedule,
            Stream.concat(ScheduleOptions.options().stream(), Stream.of(JsonOutput.option()))
                .toArray(Option[]::new)));
  }

  @Override
  public boolean takesFileNames() {
    return true;
  }

  @FunctionalInterface
  private interface SnapshotCall {
    void run(AshlarFileSystem fs, long directory, String name) throws IOException;
  }

  private static void onSnapshot(Invocation in, SnapshotCall call)
      throws UsageException, IOException {
    SnapshotOperand snapshot = SnapshotOperand.parse(in.operands().getFirst());
    try (Connection connection = Connection.open(in)) {
      AshlarFileSystem fs = connection.fs();
      call.run(fs, SnapshotOperand.directory(fs, snapshot.path()), snapshot.name());
    }
  }

  private static void create(Invocation in) throws UsageException, IOException {
    Duration lock = LockOptions.lock(in);
    onSnapshot(
        in,
        (fs, directory, name) -> {
          var _ = fs.snapshots().create(directory, name, lock);
          if (lock.isPositive()) {
            LockOptions.printEnd(in, fs.snapshots().protections(directory).get(name));
          }
        });
  }

  private static void lock(Invocation in) throws UsageException, IOException {
    Duration term = LockOptions.term(in);
    onSnapshot(
        in,
        (fs, directory, name) -> {
          fs.snapshots().lock(directory, name, term);
          LockOptions.printEnd(in, fs.snapshots().protections(directory).get(name));
        });
  }

  private static void hold(Invocation in) throws UsageException, IOException {
    onSnapshot(
        in,
        (fs, directory, name) -> fs.snapshots().hold(directory, name, in.operands().getLast(), ""));
  }

  private static void release(Invocation in) throws UsageException, IOException {
    onSnapshot(
        in,
        (fs, directory, name) -> {
          if (!fs.snapshots().release(directory, name, in.operands().getLast())) {
            throw new FailedException(
                in.operands().getFirst()
                    + " is not held by '"
                    + in.operands().getLast()
                    + "': see 'ashlar snapshot list'");
          }
        });
  }

  private static void remove(Invocation in) throws UsageException, IOException {
    SnapshotOperand snapshot = SnapshotOperand.parse(in.operands().getFirst());
    try (Connection connection = Connection.open(in)) {
      AshlarFileSystem fs = connection.fs();
      Optional<TreeReply.Snapshot> outliving = snapshot.ofRemovedDirectory(fs);
      if (outliving.isPresent()) {
        fs.snapshots().delete(outliving.get());
      } else {
        new DirectoryRecall(fs, RealWorld.INSTANCE, SnapshotOperand.directory(fs, snapshot.path()))
            .removeSnapshot(snapshot.name());
      }
    }
  }

  private static void list(Invocation in) throws UsageException, IOException {
    Map<TreeReply.Snapshot, TreeReply.Protection> protections;
    List<TreeReply.Snapshot> snapshots;
    Map<Long, String> expiries = new HashMap<>();
    try (Connection connection = Connection.open(in)) {
      AshlarFileSystem fs = connection.fs();
      long directory =
          in.operands().isEmpty()
              ? 0
              : SnapshotOperand.directory(fs, CommandOptions.remote(in.operands().getFirst()));
      snapshots = fs.snapshots().listWithSafetySnapshots(directory);
      protections = fs.snapshots().protections(snapshots);
      for (TreeReply.SafetySnapshot safety : fs.snapshots().safetySnapshots(directory)) {
        expiries.put(
            safety.snapshot().id(), Instant.ofEpochSecond(safety.expiresMs() / 1_000).toString());
      }
    }
    int columns = protections.isEmpty() && expiries.isEmpty() ? 3 : 4;
    JsonOutput.printTable(
        in,
        snapshots,
        snapshot ->
            new Listed(
                snapshot.path(),
                snapshot.name(),
                Instant.EPOCH.plusNanos(snapshot.createdNs()).toString(),
                snapshot.heldBytes(),
                LockOptions.lockedUntil(protections.get(snapshot)),
                LockOptions.holders(protections.get(snapshot)),
                expiries.get(snapshot.id())),
        List.of("SNAPSHOT", "CREATED", "SPACE", "PROTECTION").subList(0, columns),
        snapshot ->
            List.of(
                    in.terminal().printable(snapshot.path()) + "@" + snapshot.name(),
                    Times.utc(snapshot.createdNs()),
                    Sizes.human(snapshot.heldBytes()),
                    expiries.containsKey(snapshot.id())
                        ? "none: expires " + expiries.get(snapshot.id())
                        : LockOptions.describe(protections.get(snapshot)))
                .subList(0, columns));
  }

  private static void diff(Invocation in) throws UsageException, IOException {
    NameLines.check(in);
    SnapshotOperand old = SnapshotOperand.parse(in.operands().getFirst());
    String newer =
        in.operands().size() < 2
            ? null
            : SnapshotOperand.sibling(old.path(), in.operands().getLast());
    try (Connection connection = Connection.open(in)) {
      AshlarFileSystem fs = connection.fs();
      TreeReply.Snapshot from = old.get(fs);
      long to =
          newer == null ? from.directory() : fs.snapshots().get(from.directory(), newer).root();
      try (Json.ArrayWriter json = JsonOutput.open(in)) {
        SnapshotDiff.compare(
            fs,
            from.root(),
            to,
            item -> {
              String before =
                  item.from() == null ? null : Paths.normalize(old.path() + "/" + item.from());
              Changed changed =
                  new Changed(
                      item.kind().name().toLowerCase(Locale.ROOT),
                      Paths.normalize(old.path() + "/" + item.path()),
                      before,
                      item.type().name().toLowerCase(Locale.ROOT));
              if (json != null) {
                json.add(changed);
              } else if (before == null) {
                NameLines.of(in).print("%-8s ".formatted(changed.change()), changed.path());
              } else {
                NameLines.of(in).print("%-8s ".formatted(changed.change()), before, changed.path());
              }
            });
      }
    }
  }

  private static void restore(Invocation in) throws UsageException, IOException {
    SnapshotOperand snapshot = SnapshotOperand.parse(in.operands().getFirst());
    List<String> part =
        in.operands().size() < 2
            ? List.of()
            : namesBelow(snapshot.path(), CommandOptions.remote(in.operands().getLast()));
    try (Connection connection = Connection.open(in)) {
      AshlarFileSystem fs = connection.fs();
      Consumer<TreeReply.Snapshot> onSafety =
          safety -> {
            in.terminal()
                .out()
                .println(
                    "Restoring. If this is interrupted, run it again. The previous state is kept in "
                        + Terminal.harmless(safety.path())
                        + "@"
                        + safety.name()
                        + ".");
            in.terminal().out().flush();
          };
      Credentials credentials = fs.credentials();
      Caller user = credentials == null ? null : Caller.of(credentials.identity());
      Caller limited = user != null && user.uid() != 0 ? user : null;
      Optional<TreeReply.Snapshot> outliving = snapshot.ofRemovedDirectory(fs);
      if (limited != null || outliving.isPresent()) {
        new UserRestore(in, fs, limited, outliving.isPresent() ? outliving.get() : snapshot.get(fs))
            .run(part, onSafety);
      } else {
        Restorer.restore(
            fs,
            RealWorld.INSTANCE,
            snapshot.get(fs),
            part,
            onSafety,
            notice -> in.terminal().out().println(Terminal.harmless(notice) + "."));
      }
      in.terminal().out().println("The restore is complete.");
    }
  }

  /** A path that starts with a slash is absolute; any other is relative to the directory. */
  private static List<String> namesBelow(String directory, String path) throws UsageException {
    String whole = Paths.normalize(path.startsWith("/") ? path : directory + "/" + path) + "/";
    String prefix = directory.equals("/") ? directory : directory + "/";
    if (!whole.startsWith(prefix)) {
      throw new UsageException(
          "'" + path + "' is outside of " + directory + ": give a path that is relative to it");
    }
    return Stream.of(whole.substring(prefix.length()).split("/", -1))
        .filter(name -> !name.isEmpty())
        .toList();
  }

  private static void schedule(Invocation in) throws UsageException, IOException {
    if (in.operands().isEmpty() && !ScheduleChange.isGiven(in)) {
      listSchedules(in);
      return;
    }
    String path = CommandOptions.remote(in.operands(1, 1, "'schedule DIR'").getLast());
    ScheduleChange change = ScheduleChange.of(in);
    try (Connection connection = Connection.open(in)) {
      Snapshots snapshots = connection.fs().snapshots();
      long directory = SnapshotOperand.directory(connection.fs(), path);
      if (change.ends()) {
        snapshots.schedule(new TreeCommand.SetSchedule(directory, "", 0, 0));
        return;
      }
      List<String> names =
          snapshots.list(directory).stream().map(TreeReply.Snapshot::name).toList();
      in.terminal()
          .out()
          .println(
              change.apply(
                  connection.fs(),
                  directory,
                  "",
                  names,
                  snapshots.protections(directory).keySet()));
    }
  }

  private static void listSchedules(Invocation in) throws UsageException, IOException {
    try (Connection connection = Connection.open(in)) {
      Snapshots snapshots = connection.fs().snapshots();
      List<TreeReply.ScheduleDetails> all = snapshots.scheduleDetails();
      TreeReply.Copies copies =
          all.isEmpty() ? new TreeReply.Copies(List.of()) : snapshots.copies();
      if (all.stream().anyMatch(copies::contains)) {
        in.terminal()
            .err()
            .println("ashlar: the schedules within a replicated copy pause until 'ashlar promote'");
      }
      JsonOutput.printTable(
          in,
          all,
          details -> {
            TreeCommand.ConfigureSchedule s = details.settings();
            return new Scheduled(
                s.volume().isEmpty() ? details.path() : null,
                s.volume().isEmpty() ? null : s.volume(),
                s.everyMs() / 1000,
                s.keep(),
                Retention.parse(s.retain()).isEmpty() ? null : s.retain(),
                s.lockMs() / 1000);
          },
          List.of("TARGET", "EVERY", "KEEP", "RETAIN", "LOCK"),
          details -> {
            TreeCommand.ConfigureSchedule s = details.settings();
            return List.of(
                s.volume().isEmpty()
                    ? in.terminal().printable(details.path())
                    : "volume " + s.volume(),
                ScheduleText.duration(s.everyMs()),
                Integer.toString(s.keep()),
                ScheduleText.retention(s.retain()),
                s.lockMs() == 0 ? "none" : ScheduleText.duration(s.lockMs()));
          });
    }
  }
}
