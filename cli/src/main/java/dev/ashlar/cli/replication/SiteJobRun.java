package dev.ashlar.cli.replication;

import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Sizes;
import dev.ashlar.cli.UsageException;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Paths;
import dev.ashlar.client.transfer.Change;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.SiteJob;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.replication.job.JobSettings;
import dev.ashlar.replication.site.JobLock;
import dev.ashlar.replication.site.SiteAccess;
import dev.ashlar.replication.site.SiteReplication;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** {@code ashlar replicate --job}: runs a job for several directories and volumes. */
final class SiteJobRun implements JobRun, SiteReplication.Listener {
  private static final Duration DEFAULT_INTERVAL = Duration.ofMinutes(5);

  private static final Set<ErrorCode> ARGUMENT_ERRORS =
      Set.of(
          ErrorCode.INVALID,
          ErrorCode.EXISTS,
          ErrorCode.NOT_FOUND,
          ErrorCode.PERMISSION,
          ErrorCode.UNSUPPORTED_VERSION);

  private final Invocation in;
  private final String name;
  private final SiteJob.@Nullable Scope scope;
  private final JobSettings.Options options;
  private final RoundLoop loop;

  /** It applies until a round has succeeded. */
  private boolean force;

  SiteJobRun(Invocation in, JobSettings.Options options) throws UsageException {
    this.in = in;
    this.options = options;
    force = in.has("force");
    name = in.text("job", "");
    if (!SiteJob.NAME.matcher(name).matches()) {
      throw new UsageException("--job needs a name of up to 64 letters, digits and . _ -");
    }
    for (String option : List.of("volume", "as")) {
      if (in.has(option)) {
        throw new UsageException("--job keeps all names, and cannot be combined with --" + option);
      }
    }
    if (Stream.of("every", "serve", "switch", "back", "end").filter(in::has).count() > 1) {
      throw new UsageException("Give only one of --every, --serve, --switch, --back and --end");
    }
    scope = scope(in);
    loop = new RoundLoop(in, name, name + " to " + in.text("to", ""));
    if (in.has("serve") && (scope != null || !options.equals(JobSettings.Options.NONE))) {
      throw new UsageException(
          "--serve runs the job as it is stored: change it with a command of its own");
    }
  }

  /** Null if the command line names nothing to copy. */
  private static SiteJob.@Nullable Scope scope(Invocation in) throws UsageException {
    List<String> directories = new ArrayList<>();
    for (String operand :
        in.operands(
            0, SiteJob.MAX_DIRECTORIES, "up to " + SiteJob.MAX_DIRECTORIES + " directories")) {
      String path = Paths.normalize(CommandOptions.remote(operand));
      TreeReply.Copies tree = new TreeReply.Copies(List.of(path));
      if (tree.contains(VolumeFiles.DIRECTORY) || path.startsWith(VolumeFiles.DIRECTORY + "/")) {
        throw new UsageException(
            path + " has volumes in it: give the other directories one by one, and add --volumes");
      }
      if (directories.stream().anyMatch(tree::contains)
          || new TreeReply.Copies(directories).contains(path)) {
        throw new UsageException(
            path + " overlaps another directory of the job: give only the outer one");
      }
      directories.add(path);
    }
    boolean volumes = in.has("volumes") || in.has("prefix");
    if (!directories.isEmpty() || volumes) {
      return new SiteJob.Scope(directories, volumes, in.text("prefix", ""), in.has("s3-keys"));
    }
    if (in.has("s3-keys")) {
      throw new UsageException(
          "Give --s3-keys together with all directories and volumes of the job");
    }
    return null;
  }

  @Override
  public void notice(String line) {
    Sites.say(in, line);
  }

  @Override
  public void progress(Change change) {
    loop.sent(change);
  }

  @Override
  public void lacks(List<String> lines) {
    loop.lacks("Job " + name, lines);
  }

  @Override
  public RoundLoop loop() {
    return loop;
  }

  @Override
  public void endAlone(AshlarFileSystem fs) throws IOException {
    SiteAccess site = Sites.open(in, fs);
    if (site.find(name).isEmpty()) {
      throw new AshlarException(
          ErrorCode.NOT_FOUND, "There is no job '" + name + "': see 'ashlar replication list'");
    }
    SiteReplication.end(site, null, name, options.keep(), this::notice);
  }

  /** Creates or changes the job, and gives it an interval if it has none. */
  @Override
  public void prepareService(AshlarFileSystem here, AshlarFileSystem there) throws IOException {
    SiteReplication job = define(here, there);
    if (job.find().orElseThrow().everyMs() == 0) {
      job.define(null, new JobSettings.Options(null, null, null, null, DEFAULT_INTERVAL), false);
    }
  }

  /** Creates or changes the job at both sites, and returns it. */
  private SiteReplication define(AshlarFileSystem here, AshlarFileSystem there) throws IOException {
    SiteReplication job = open(here, there);
    job.define(scope, options, in.has("force"));
    return job;
  }

  private SiteReplication open(AshlarFileSystem here, AshlarFileSystem there)
      throws AshlarException {
    return new SiteReplication(Sites.open(in, here), Sites.open(in, there), name, this);
  }

  @Override
  public void run(AshlarFileSystem here, AshlarFileSystem there)
      throws IOException, InterruptedException {
    if (Stream.of("end", "switch", "back").noneMatch(in::has)) {
      here.admin().markSnapshotsAsRoutine();
      there.admin().markSnapshotsAsRoutine();
    }
    if (in.has("end")) {
      open(here, there).end(options.keep());
    } else if (in.has("switch")) {
      define(here, there).switchOver();
    } else if (in.has("back")) {
      define(here, there).failBack();
    } else if (options.every() == null && !in.has("serve")) {
      round(define(here, there), true);
    } else {
      serve(here, there);
    }
  }

  private void round(SiteReplication job, boolean thorough) throws IOException {
    long before = loop.sentBytes();
    SiteJob done = job.round(force, thorough);
    loop.copied(done.takenMs());
    long changed = done.members().stream().filter(m -> m.takenMs() == done.takenMs()).count();
    notice(
        "Replicated %s to %s (%s of data in %d of its directories and volumes)"
            .formatted(name, done.peer(), Sizes.human(loop.sentBytes() - before), changed));
  }

  /**
   * Runs rounds for as long as this process has the job's lock, and otherwise waits for that.
   * Returns when the job has been ended.
   */
  private void serve(AshlarFileSystem here, AshlarFileSystem there)
      throws IOException, InterruptedException {
    boolean defined = in.has("serve");
    while (true) {
      AtomicBoolean announced = new AtomicBoolean();
      try {
        if (!defined) { // not at a takeover, which would undo later changes
          var _ = define(here, there);
          defined = true;
        }
        try (JobLock lock =
            new JobLock(here, name, JobLock.Kind.SERVICE, () -> standBy(here, announced))) {
          SiteReplication job = open(here, there);
          repeat(here, job, lock);
          if (lock.isHeld() && job.find().isEmpty()) {
            notice(
                "Job "
                    + name
                    + " has ended. "
                    + ShellWords.command("ashlar replication rm %s", name)
                    + " removes its service from this host");
            return;
          }
        }
      } catch (AshlarException e) {
        if (!defined && ARGUMENT_ERRORS.contains(e.code())) {
          throw e;
        }
        loop.complain(e);
        Thread.sleep(RoundLoop.RETRY);
      }
    }
  }

  /** The metrics follow the other process, or they would show a copy that is overdue. */
  private void standBy(AshlarFileSystem here, AtomicBoolean announced) throws AshlarException {
    if (!announced.getAndSet(true)) {
      notice("Another process runs this job; standing by");
    }
    for (SiteJob job : here.snapshots().siteJobs()) {
      if (job.name().equals(name)) {
        loop.copiedElsewhere(job.takenMs());
      }
    }
  }

  /** Runs rounds until the lock is lost or the job has ended. */
  private void repeat(AshlarFileSystem here, SiteReplication job, JobLock lock)
      throws IOException, InterruptedException {
    loop.repeat(
        here,
        new RoundLoop.Rounds() {
          @Override
          public @Nullable Duration interval() throws AshlarException {
            SiteJob stored = lock.isHeld() ? job.find().orElse(null) : null;
            if (stored == null) {
              return null;
            }
            return stored.everyMs() == 0 ? DEFAULT_INTERVAL : Duration.ofMillis(stored.everyMs());
          }

          @Override
          public void run() throws IOException {
            round(job, false);
            force = false;
          }
        });
  }
}
