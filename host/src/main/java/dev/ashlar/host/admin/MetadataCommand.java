package dev.ashlar.host.admin;

import dev.ashlar.cli.Action;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.CompoundCommand;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Json;
import dev.ashlar.cli.Progress;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.config.Addresses;
import dev.ashlar.cli.config.Setting;
import dev.ashlar.cli.fsck.RollbackFindings;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.cli.remote.CredentialsOption;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClusterAdmin;
import dev.ashlar.host.server.ChunkServerCommand;
import dev.ashlar.maintenance.ArchiveWaits;
import dev.ashlar.master.backup.BackupFile;
import dev.ashlar.master.backup.RecoveredState;
import dev.ashlar.master.backup.RestoredDirectory;
import dev.ashlar.master.state.migration.OldBackups;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.RecoveryReply;
import dev.ashlar.protocol.message.RecoveryReply.BackupInfo;
import dev.ashlar.protocol.message.RecoveryReply.BackupPage;
import dev.ashlar.protocol.message.RecoveryRequest;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.apache.commons.cli.Option;

/** metadata: backup and restore of the masters' state. */
public final class MetadataCommand extends CompoundCommand {

  /** Reads a directory of {@code ashlar up}, which holds a whole cluster. */
  public interface LocalClusters {
    /** The directories of its masters, or none if this is another kind of directory. */
    List<Path> masters(Path dir) throws IOException;

    /** Fills the directories of its masters with the newest state, and starts nothing. */
    void restore(Path dir, Terminal terminal)
        throws UsageException, IOException, InterruptedException;

    /** Also starts it, and resumes writes. */
    void recover(Path dir, Terminal terminal, Confirmation confirmation)
        throws UsageException, IOException, InterruptedException;
  }

  private static final String NEXT_STEPS =
      "Start the masters once all are restored. They stay read-only: run 'ashlar fsck', then 'ashlar metadata accept'.";

  private final LocalClusters local;

  public MetadataCommand(LocalClusters local) {
    super(
        "metadata",
        "back up the metadata, or restore it after losing the masters",
        """
        After the loss of the masters, 'ashlar recover' does all the work for hosts from 'init' and for 'ashlar up'.
        A backup holds no file data. To restore one, stop all old masters, fill a directory for every master from
        the same backup, and start them as usual. A directory of 'ashlar up' stands for all its masters.
        Masters that were restored, or started from an old copy of their directories, are read-only until 'accept'.
        'ashlar fsck' lists the files whose data has changed since.
        """,
        "ashlar metadata backup /backup/ashlar.meta",
        "ashlar metadata restore /backup/ashlar.meta --dir /var/lib/ashlar/master",
        "ashlar metadata recover --servers host1,host2,host3 --dir /var/lib/ashlar/master",
        "ashlar metadata verify /backup/ashlar.meta",
        "ashlar metadata status",
        "ashlar metadata accept --yes",
        "ashlar metadata purge --yes");
    this.local = local;
  }

  @Override
  public List<Action> subcommands() {
    Option dir = CommandOptions.value("dir", "DIR", "the empty master directory to fill; required");
    Option yes = CommandOptions.flag("yes", "confirm the decision; required");
    return List.of(
        Action.of(
            "backup [FILE]",
            "write a consistent copy of the metadata to FILE, or else wait until the archive on the disks is current",
            MetadataCommand::backup,
            CommandOptions.value(
                "pin",
                "TIME",
                "with FILE: how long the cluster keeps deleted data that the backup refers to (default 24h)")),
        Action.of(
            "verify [FILE]",
            "check a backup without restoring it, or else have the leader restore its archive as a test",
            MetadataCommand::verify),
        Action.of(
            "restore FILE",
            "fill a master directory from a backup",
            in -> restore(file(in), emptyTargets(directory(in)), in.terminal().out()),
            dir),
        Action.of(
            "recover",
            "fill a master directory with the newest state of the disks, or of a surviving master",
            in -> recover(in, directory(in)),
            dir,
            CommandOptions.value(
                "servers",
                "HOST:PORT,...",
                "addresses of the running chunk servers; not needed for a directory of 'ashlar up', which may be stopped"),
            CommandOptions.value(
                "from",
                "DIR",
                "also read this directory of a stopped master, which is not changed")),
        Action.withExitCode(
            "status",
            "show whether the masters are waiting for a decision; exit with 1 if they are",
            MetadataCommand::status,
            CommandOptions.flag("json", "print a JSON object")),
        Action.of(
            "accept",
            "continue from older metadata: resume writes and rebuilds, and give up later changes",
            in ->
                decide(
                    in,
                    new RecoveryRequest.Accept(),
                    "This gives up every change that the present metadata lacks"),
            yes),
        Action.of(
            "purge",
            "delete the blocks that the accepted metadata does not refer to",
            in ->
                decide(
                    in,
                    new RecoveryRequest.Purge(in.has("force")),
                    "This permanently deletes all data that the present metadata does not know"),
            yes,
            CommandOptions.flag("force", "purge even while some files have missing blocks")));
  }

  /** Every action accepts these options, for compatibility with existing scripts. */
  @Override
  protected boolean ignores(String option) {
    return option.equals("yes") || option.equals("force");
  }

  private static Path directory(Invocation in) throws UsageException {
    if (!in.has("dir")) {
      throw new UsageException("This action needs --dir DIR, the directory of the master");
    }
    return Path.of(in.text("dir", "")).toAbsolutePath();
  }

  private static Path file(Invocation in) throws UsageException {
    String name = in.operands().getFirst();
    if (name.isEmpty() || name.equals("-")) {
      throw new UsageException("FILE must name a regular file; pipes are not supported");
    }
    return Path.of(name);
  }

  private static void backup(Invocation in) throws UsageException, IOException {
    Path file = in.operands().isEmpty() ? null : file(in);
    if (file == null && in.has("pin")) {
      throw new UsageException(
          "--pin keeps the data of a backup in a file: name the FILE, or leave out --pin");
    }
    Duration pin = in.term("pin", RecoveryRequest.PinBackup.DEFAULT);
    PrintStream out = in.terminal().out();
    try (Connection connection = Connection.open(in)) {
      ClusterAdmin admin = connection.fs().admin();
      if (file == null) {
        out.println("Backed up " + RecoverySurvey.describe(new ArchiveWaits(admin).awaitCurrent()));
        out.println(
            "The archive on the disks follows every change within seconds, and needs no pin.");
        return;
      }
      long id = new SecureRandom().nextLong();
      BackupInfo info;
      try (Progress progress = Progress.start("metadata", in.terminal())) {
        info = write(connection.fs(), id, file, pin, progress);
      }
      out.println("Backed up " + RecoverySurvey.describe(info));
      out.println(
          admin.protection().pins().stream()
              .filter(p -> p.backup() == id)
              .findFirst()
              .map(p ->
                  "Its data is pinned until "
                      + Instant.ofEpochSecond(p.expiresMs() / 1000)
                      + ", unless the cluster runs full.")
              .orElse("Its data is not pinned: files that change after it may not restore."));
    }
  }

  private static void verify(Invocation in) throws UsageException, IOException {
    if (!in.operands().isEmpty()) {
      in.terminal()
          .out()
          .println("The backup is intact: " + RecoverySurvey.describe(BackupFile.verify(file(in))));
      return;
    }
    try (Connection connection = Connection.open(in)) {
      BackupInfo info = new ArchiveWaits(connection.fs().admin()).test();
      in.terminal()
          .out()
          .println("The archive on the disks restores " + RecoverySurvey.describe(info));
    }
  }

  private static BackupInfo write(
      AshlarFileSystem fs, long id, Path file, Duration pin, Progress progress) throws IOException {
    BackupFile.Pages pages =
        page -> fs.admin().recovery(new RecoveryRequest.ReadBackup(id, page), BackupPage.class);
    BackupInfo info = BackupFile.write(file, pages.reporting(progress::bytes));

    var _ =
        fs.admin()
            .recovery(new RecoveryRequest.PinBackup(id, pin.toMillis()), MasterReply.Done.class);
    return info;
  }

  private void recover(Invocation in, Path dir)
      throws UsageException, IOException, InterruptedException {

    if (!in.has("servers") && local.masters(dir).isEmpty()) {
      throw new UsageException(
          "recover needs --servers HOST:PORT,..., the addresses of the running chunk servers");
    }
    List<String> servers = new ArrayList<>();
    for (String address :
        in.has("servers") ? in.text("servers", "").split(",", -1) : new String[0]) {
      servers.add(
          Addresses.hostPort(
              Setting.flag("--servers", address.strip()), ChunkServerCommand.DEFAULT_PORT));
    }
    PrintStream out = in.terminal().out();
    if (servers.isEmpty()) {
      if (in.has("from")) {
        throw new UsageException(
            "--from needs --servers. A cluster of 'ashlar up' uses its surviving directories anyway");
      }
      local.restore(dir, in.terminal());
      out.println(NEXT_STEPS);
      return;
    }
    List<Path> survivors =
        in.has("from") ? List.of(Path.of(in.text("from", "")).toAbsolutePath()) : List.of();
    for (Path survivor : survivors) {
      if (!Files.isDirectory(survivor)) {
        throw new FailedException("--from: " + survivor + " is not a directory");
      }
    }
    List<Path> targets = emptyTargets(dir);
    try (RecoverySurvey survey =
        new RecoverySurvey(
            new RecoverySources(survivors, List.of(), List.of(), servers, false),
            CredentialsOption.load(in),
            RestoredDirectory.scratchDirectory(targets.getFirst()),
            in.terminal())) {
      BackupInfo info = survey.run();
      for (Path target : targets) {
        survey.writeTo(target, false);
        out.println("Restored " + RecoverySurvey.describe(info) + " into " + target);
      }
      advise(info, out);
    }
  }

  /** The master directories that --dir stands for. */
  private List<Path> emptyTargets(Path dir) throws IOException {
    List<Path> masters = local.masters(dir);
    List<Path> targets = masters.isEmpty() ? List.of(dir) : masters;
    for (Path target : targets) {
      RestoredDirectory.requireEmpty(target);
    }
    return targets;
  }

  private static void restore(Path file, List<Path> targets, PrintStream out) throws IOException {
    BackupInfo info = BackupFile.verify(file);
    for (Path target : targets) {
      RecoveredState.restore(file, target);
      out.println("Restored " + RecoverySurvey.describe(info) + " into " + target);
    }
    advise(info, out);
  }

  private static void advise(BackupInfo info, PrintStream out) {
    out.println(NEXT_STEPS);
    out.println(
        "Files, S3 versions and snapshots that were created after this backup are lost, even locked ones. Later locks on older ones "
            + (OldBackups.losesLaterLocks(info)
                ? "are lost too: set them again."
                : "come back from the disks."));
    if (OldBackups.losesLaterRevocations(info)) {
      out.println(
          "Revoke again the certificates, and remove again the S3 keys, that were invalidated after this backup.");
    }
  }

  private static void decide(Invocation in, RecoveryRequest request, String consequence)
      throws UsageException, IOException {

    if (!in.has("yes")) {
      throw new UsageException(
          consequence + ". Review 'ashlar fsck', then repeat the command with --yes");
    }
    try (Connection connection = Connection.open(in)) {
      in.terminal()
          .out()
          .println(
              request instanceof RecoveryRequest.Purge(boolean force)
                  ? new RecoveryCompletion(connection.fs(), in.terminal()).purge(force)
                  : connection.fs().admin().recovery(request, MasterReply.Text.class).text());
    }
  }

  private record Status(boolean waiting, boolean readOnly, String advice) {}

  private static int status(Invocation in) throws UsageException, IOException {
    try (Connection connection = Connection.open(in)) {
      RecoveryReply.State state =
          connection
              .fs()
              .admin()
              .recovery(new RecoveryRequest.GetState(), RecoveryReply.State.class);
      String advice = RollbackFindings.advice(state);
      in.terminal()
          .out()
          .println(
              in.has("json")
                  ? Json.pretty(
                      new Status(state.retaining(), !state.holdReason().isEmpty(), advice))
                  : advice);
      return state.retaining() ? ExitCode.FAILED : ExitCode.GOOD;
    }
  }
}
