package dev.ashlar.cli.repair;

import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.DescribedCommand;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Progress;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.fsck.ClusterFsck;
import dev.ashlar.cli.fsck.Fsck;
import dev.ashlar.cli.fsck.FsckCommand;
import dev.ashlar.cli.fsck.FsckReport;
import dev.ashlar.cli.fsck.Problem;
import dev.ashlar.cli.fsck.VolumeLoss;
import dev.ashlar.cli.fsck.VolumeLossLocator;
import dev.ashlar.cli.fsck.VolumeLosses;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.cli.remote.RemoteFiles;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.Paths;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.LossReply;
import dev.ashlar.protocol.message.LossRequest;
import dev.ashlar.protocol.security.Credentials;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongPredicate;
import org.apache.commons.cli.Options;
import org.jspecify.annotations.Nullable;

/** {@code ashlar repair}: heals lost bytes from good copies, or accepts their loss. */
public final class RepairCommand extends DescribedCommand {

  public RepairCommand() {
    super(
        "repair LOCAL REMOTE | --volume NAME IMAGE | --from HOST:PORT,... | --accept-loss",
        "repair damaged files and volumes from good copies, or accept their loss",
        """
        LOCAL is a good copy of the file or directory REMOTE, and IMAGE is a raw image of a volume.
        --from takes the copies from another cluster and its snapshots: for everything, for REMOTE with its old S3 versions, or for --volume.
        Only bytes that cannot be read change, and only to bytes that have the original checksums. So a repair also heals snapshots, clones and locked data.
        Unless the damage is slight, the copy must also be the same version.
        --accept-loss gives up all the lost data that 'ashlar fsck' lists. Health returns to OK, and reads of those bytes still fail. They can still be repaired later.
        Exit code 0 only if nothing that it was asked to repair remains lost.
        """,
        "ashlar repair /mnt/usb/photos /photos",
        "ashlar repair --volume vm1 vm1.raw",
        "ashlar repair --from site2:7420 --from-credentials /etc/ashlar/site2",
        "ashlar repair --accept-loss");
  }

  @Override
  public Options options() {
    return CommandOptions.add(
        ClusterOptions.all(),
        CommandOptions.value("volume", "NAME", "repair this volume and its snapshots"),
        CommandOptions.value(
            "from", "HOST:PORT,...", "the master addresses of a cluster with good copies"),
        CommandOptions.value(
            "from-credentials", "DIR", "TLS credentials for that cluster (default: none)"),
        CommandOptions.value(
            "as",
            "DIR|NAME",
            "the directory or volume in the other cluster (default: the same name)"),
        CommandOptions.flag(
            "any-version", "take bytes from another version of the data if their checksums match"),
        CommandOptions.flag("accept-loss", "give up all lost bytes"),
        CommandOptions.flag(
            "verify", "first read every byte, to find damage that is not known yet"));
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException {
    List<String> operands = operands(in);
    String volume = in.text("volume");
    String path =
        volume != null
            ? VolumeFiles.DIRECTORY
            : operands.isEmpty() ? "/" : Paths.normalize(CommandOptions.remote(operands.getLast()));
    try (Connection connection = Connection.open(in);
        AshlarFileSystem site = in.has("from") ? connectToSite(in) : null;
        ClusterFsck cluster = new ClusterFsck(connection.fs());
        Progress progress = Progress.start("repair", in.terminal());
        Fsck fsck = new Fsck(cluster, progress, _ -> {})) {
      AshlarFileSystem fs = connection.fs();
      requireSupport(fs);
      GoodCopies copies = copies(in, operands, fs, site, path);
      FsckReport report =
          fsck.run(
              path,
              path.equals("/") ? null : select(fsck, connection.files(), path, site != null),
              in.has("verify"));
      Subjects subjects =
          new Subjects(fs, fsck, copies, volume != null ? List.of() : report.damaged());
      List<VolumeLoss> incomplete = addVolumes(subjects, fs, fsck, report, volume);
      RepairReport outcome = new RepairReport(fs, in.terminal().out(), subjects);
      if (in.has("accept-loss")) {
        if (report.counts().containsKey(Problem.Kind.AWAY)) {
          throw new FailedException(
              "Some data is on disks that do not answer, so the loss is not known yet. Bring them back, or give them up with 'ashlar disk fail'");
        }
        progress.stage("accepting the loss");
        long chunks = Acceptance.acceptAll(fs, fsck);
        progress.stop();
        outcome.printAccepted(chunks);
        return ExitCode.GOOD;
      }
      progress.stage("repairing");
      List<String> obstacles =
          new ArrayList<>(new Repair(fs, fsck, progress, in.has("any-version")).run(subjects));
      if (report.counts().containsKey(Problem.Kind.AWAY)) {
        obstacles.add("Some data is on disks that do not answer: see 'ashlar health'");
      }
      incomplete.forEach(loss -> obstacles.add("Volume " + loss.name() + ": " + loss.detail()));
      progress.stop();
      return outcome.printRepaired(obstacles) ? ExitCode.GOOD : ExitCode.FAILED;
    }
  }

  /** Only another cluster has the old versions of an S3 key, which may have no current one. */
  private static LongPredicate select(
      Fsck fsck, RemoteFiles files, String path, boolean withVersions) throws IOException {
    List<Attr> tops = new ArrayList<>();
    for (String directory : withVersions ? OldVersions.directories(path) : List.<String>of()) {
      var _ =
          Calls.attempt(
              () -> tops.add(files.resolve(directory, true).attr()),
              ErrorCode.NOT_FOUND,
              ErrorCode.NOT_DIRECTORY,
              ErrorCode.NAME_TOO_LONG);
    }
    if (tops.isEmpty()) {
      return FsckCommand.inodesBelow(fsck, files, path);
    }
    var _ = Calls.attempt(() -> tops.add(files.resolve(path, true).attr()), ErrorCode.NOT_FOUND);
    return FsckCommand.inodesBelow(fsck, files, tops);
  }

  /** Fails before the long check if the cluster's level or the caller's role does not suffice. */
  private static void requireSupport(AshlarFileSystem fs) throws AshlarException {
    var _ = fs.admin().losses(new LossRequest.AcceptLoss(List.of()), LossReply.Chunks.class);
  }

  private static List<String> operands(Invocation in) throws UsageException {
    for (String option : List.of("volume", "from", "any-version")) {
      if (in.has("accept-loss") && in.has(option)) {
        throw new UsageException("--accept-loss cannot be combined with --" + option);
      }
    }
    for (String option : List.of("as", "from-credentials")) {
      if (in.has(option) && !in.has("from")) {
        throw new UsageException("--" + option + " needs --from");
      }
    }
    if (in.has("as") && !in.has("volume") && in.operands().isEmpty()) {
      throw new UsageException("--as needs REMOTE or --volume");
    }
    if (in.has("accept-loss")) {
      return in.operands(0, 0, "no operand with --accept-loss");
    }
    if (in.has("from")) {
      return in.has("volume")
          ? in.operands(0, 0, "no operand with --from and --volume")
          : in.operands(0, 1, "at most one REMOTE");
    }
    return in.has("volume")
        ? in.operands(1, 1, "one IMAGE")
        : in.operands(2, 2, "LOCAL and REMOTE");
  }

  private static AshlarFileSystem connectToSite(Invocation in) throws UsageException, IOException {
    String credentials = in.text("from-credentials");
    try {
      return AshlarFileSystem.connect(
          ClientConfig.of(in.text("from", "")),
          credentials == null ? null : Credentials.load(Path.of(credentials).toAbsolutePath()));
    } catch (IllegalArgumentException e) {
      throw new UsageException("--from: " + e.getMessage(), e);
    }
  }

  private GoodCopies copies(
      Invocation in,
      List<String> operands,
      AshlarFileSystem fs,
      @Nullable AshlarFileSystem site,
      String path)
      throws UsageException, IOException {
    String volume = in.text("volume");
    if (volume != null
        && new VolumeLossLocator()
            .history(fs, volume.split("@", 2)[0]).stream().noneMatch(volume::equals)) {
      throw new FailedException("There is no volume " + volume + ": see 'ashlar volume list'");
    }
    if (site != null) {
      String here = volume != null ? volume.split("@", 2)[0] : OldVersions.livePath(path);
      try {
        return new SiteCopies(site, here, in.text("as", here));
      } catch (AshlarException e) {
        String reason =
            String.valueOf(e.getMessage()).replace("--credentials", "--from-credentials");
        throw new AshlarException(
            e.code(),
            "The cluster of the copy: " + reason.replaceAll(" or (set )?ASHLAR_CREDENTIALS", ""),
            e);
      }
    }
    if (operands.isEmpty()) {
      return new GoodCopies() {};
    }
    Path local = Path.of(operands.getFirst());
    boolean isTree = Files.readAttributes(local, BasicFileAttributes.class).isDirectory();
    if (isTree != (volume == null && fs.resolve(path).attr().isDirectory())) {
      throw new FailedException(
          volume != null
              ? local + " is a directory: give a raw image of the volume"
              : "One of "
                  + local
                  + " and "
                  + path
                  + " is a directory, and the other is not: give the good copy of "
                  + path);
    }
    return volume != null
        ? LocalCopies.image(local, volume)
        : isTree ? LocalCopies.tree(local, OldVersions.livePath(path)) : LocalCopies.file(local);
  }

  /** Returns the volumes that have lost more than data blocks, which no copy can replace. */
  private List<VolumeLoss> addVolumes(
      Subjects subjects, AshlarFileSystem fs, Fsck fsck, FsckReport report, @Nullable String only)
      throws IOException {
    List<VolumeLoss> incomplete = new ArrayList<>();
    VolumeLossLocator locator = new VolumeLossLocator();
    for (VolumeLoss loss : VolumeLosses.find(fs, report.damaged(), fsck::lostRanges, locator)) {
      if (only == null || loss.name().equals(only) || loss.name().startsWith(only + "@")) {
        if (!subjects.addVolume(loss, locator)) {
          incomplete.add(new VolumeLoss(loss.name(), List.of(), loss.detail()));
        }
      }
    }
    return incomplete;
  }
}
