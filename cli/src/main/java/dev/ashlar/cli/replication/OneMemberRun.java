package dev.ashlar.cli.replication;

import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Progress;
import dev.ashlar.cli.Sizes;
import dev.ashlar.cli.UsageException;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Paths;
import dev.ashlar.client.transfer.Change;
import dev.ashlar.client.transfer.Replica;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.replication.job.JobEnd;
import dev.ashlar.replication.job.JobSettings;
import dev.ashlar.replication.job.Promotion;
import dev.ashlar.replication.job.ReplicationJob;
import dev.ashlar.replication.site.OneMemberJob;
import dev.ashlar.replication.site.SiteAccess;
import dev.ashlar.replication.site.SiteReplication;
import dev.ashlar.volume.catalog.VolumeRef;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;

/** {@code ashlar replicate DIR} or {@code --volume}: runs a job for one directory or volume. */
final class OneMemberRun implements JobRun {
  private static final Set<ErrorCode> ARGUMENT_ERRORS =
      Set.of(
          ErrorCode.INVALID,
          ErrorCode.NOT_FOUND,
          ErrorCode.NOT_DIRECTORY,
          ErrorCode.NOT_EMPTY,
          ErrorCode.PERMISSION,
          ErrorCode.UNSUPPORTED_VERSION);

  private final Invocation in;
  private final JobSettings.Options options;
  private final String source;
  private final String target;
  private final RoundLoop loop;
  private volatile boolean hasCopy;
  private boolean succeeded;

  /** It applies until a round has succeeded, or the copy has reported a safety snapshot. */
  private volatile boolean force;

  OneMemberRun(Invocation in, JobSettings.Options options) throws UsageException {
    for (String option : List.of("volumes", "prefix", "s3-keys", "serve", "switch", "back")) {
      if (in.has(option)) {
        throw new UsageException("--" + option + " needs --job NAME");
      }
    }
    this.in = in;
    this.options = options;
    source = operand(in);
    target = checked(in, in.text("as", source));
    force = in.has("force");
    loop = new RoundLoop(in, source, source + " to " + in.text("to", "") + " as " + target);
  }

  static String operand(Invocation in) throws UsageException {
    int operands = in.has("volume") ? 0 : 1;
    var _ = in.operands(operands, operands, "either DIR or --volume NAME");
    return checked(in, in.has("volume") ? in.text("volume", "") : in.operands().getFirst());
  }

  private static String checked(Invocation in, String name) throws UsageException {
    try {
      if (in.has("volume")) {
        VolumeRef.parse(name).requireVolume();
        return name;
      }
    } catch (AshlarException e) {
      throw new UsageException(e.getMessage(), e);
    }
    return Paths.normalize(CommandOptions.remote(name));
  }

  @Override
  public RoundLoop loop() {
    return loop;
  }

  @Override
  public void prepareService(AshlarFileSystem here, AshlarFileSystem there) throws IOException {
    var _ = here.resolve(in.has("volume") ? VolumeFiles.DIRECTORY + "/" + source : source);
    var _ = Sites.open(in, there).side(target).replica().snapshots();
  }

  @Override
  public void endAlone(AshlarFileSystem fs) throws IOException {
    ReplicationJob.Side copy = Sites.open(in, fs).side(source);
    Promotion.requireNoMember(copy);
    JobEnd.end(null, copy, options.keep(), line -> Sites.say(in, line));
  }

  @Override
  public void run(AshlarFileSystem here, AshlarFileSystem there)
      throws IOException, InterruptedException {
    Duration every = options.every();
    if (in.has("end")) {
      open(here, there, line -> Sites.say(in, line), _ -> {}).end(options.keep());
    } else if (every == null) {
      round(here, there, true);
    } else {
      loop.repeat(here, rounds(here, there, every));
    }
  }

  private RoundLoop.Rounds rounds(AshlarFileSystem here, AshlarFileSystem there, Duration every) {
    return new RoundLoop.Rounds() {
      @Override
      public Duration interval() {
        return every;
      }

      @Override
      public void run() throws IOException {
        round(here, there, false);
      }

      @Override
      public boolean isFatal(IOException failure) {
        return !(failure instanceof AshlarException e)
            || (!succeeded && ARGUMENT_ERRORS.contains(e.code()));
      }

      @Override
      public boolean isOnlyOverdue() {
        return hasCopy;
      }
    };
  }

  private OneMemberJob open(
      AshlarFileSystem here,
      AshlarFileSystem there,
      Consumer<String> notices,
      Consumer<Change> progress)
      throws AshlarException {
    SiteAccess to =
        Sites.openCopy(
            there,
            notice -> {
              force = false;
              notices.accept(notice);
            });
    return new OneMemberJob(
        Sites.open(here, notices),
        source,
        to,
        target,
        new SiteReplication.Listener() {
          @Override
          public void notice(String line) {
            notices.accept(line);
          }

          @Override
          public void progress(Change change) {
            progress.accept(change);
            loop.sent(change);
          }

          @Override
          public void lacks(List<String> lines) {
            loop.lacks("Replication of " + source, lines);
          }
        });
  }

  private void round(AshlarFileSystem here, AshlarFileSystem there, boolean thorough)
      throws IOException {
    here.admin().markSnapshotsAsRoutine();
    there.admin().markSnapshotsAsRoutine();
    Replica.Point round;
    long bytes;
    try (Progress progress = Progress.start("replicate", in.terminal())) {
      OneMemberJob job =
          open(here, there, progress::say, change -> progress.bytes(change.dataBytes()));
      job.lastRound().ifPresent(this::copied);
      round = job.round(options, force, thorough);
      bytes = progress.doneBytes();
    }
    force = false;
    succeeded = true;
    copied(round);
    String sent = in.terminal().printable(source) + "@" + round.name();
    Sites.say(in, "Replicated " + sent + " (" + Sizes.human(bytes) + " of data)");
  }

  private void copied(Replica.Point round) {
    loop.copied(round.createdNs() / 1_000_000);
    hasCopy = true;
  }
}
