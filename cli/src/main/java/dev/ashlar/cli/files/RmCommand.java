package dev.ashlar.cli.files;

import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Progress;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.cli.remote.FileCommand;
import dev.ashlar.cli.remote.RemoteFiles;
import dev.ashlar.cli.safety.RemovalSafeguard;
import dev.ashlar.cli.walk.Tasks;
import dev.ashlar.client.Paths;
import dev.ashlar.client.VolumeGuard;
import dev.ashlar.client.tree.Subtrees;
import dev.ashlar.client.tree.TreeRemoval;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.apache.commons.cli.Options;
import org.jspecify.annotations.Nullable;

/** rm: removes files and trees. */
public final class RmCommand extends FileCommand {
  private static final int PARALLEL = 64;
  private static final int MAX_RESOLVED_PATH = 1024;

  public RmCommand() {
    super(
        "rm [-r] [-f] [--snapshot | --no-snapshot] [--versions] [--yes] REMOTE...",
        "remove files or directory trees",
        """
        Symbolic links are removed, never followed.
        If any tree has a directory that must stay, for example for its snapshots, nothing is removed.
        A bucket with versioning stays unless it is empty, or --versions is given.
        With -r, it first takes a safety snapshot of the parent directory, and prints the command that undoes the removal.
        The snapshot expires after a week, or when its space is needed. If none can be taken, as in a full cluster,
        the removal needs --yes. On a terminal, it asks instead.
        """,
        "ashlar rm /docs/draft.txt",
        "ashlar rm -r /backup/2019",
        "ashlar rm -r --no-snapshot /scratch/build");
  }

  @Override
  public Options options() {
    return ClusterOptions.all()
        .addOption("r", "recursive", false, "remove directories and their contents")
        .addOption("f", "force", false, "ignore missing files")
        .addOption(CommandOptions.flag("snapshot", "take a safety snapshot even without -r"))
        .addOption(
            CommandOptions.flag(
                "no-snapshot", "take no safety snapshot, so that the space is freed at once"))
        .addOption(
            CommandOptions.flag(
                "versions", "with -r, remove whole S3 buckets with all their versions"))
        .addOption("y", "yes", false, "go on even if no safety snapshot can be taken");
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException {
    List<String> paths =
        CommandOptions.remotes(
            in.operands(in.has("f") ? 0 : 1, Integer.MAX_VALUE, "at least one REMOTE"));
    if (in.has("snapshot") && in.has("no-snapshot")) {
      throw new UsageException("Give either --snapshot or --no-snapshot");
    }
    if (paths.isEmpty()) {
      return ExitCode.GOOD;
    }
    try (Connection connection = Connection.open(in);
        Progress progress = Progress.start("rm", in.terminal())) {
      Tasks tasks = new Tasks(PARALLEL, sentence -> progress.say("ashlar rm: " + sentence));
      Removal removal = new Removal(connection.files(), tasks, progress, in.has("versions"));
      Map<String, MasterReply.Resolved> found = removal.requireAllRemovable(paths, in.has("r"));
      if (!in.has("no-snapshot")) {
        new RemovalSafeguard(in, connection.fs(), new VolumeGuard(connection.fs()), progress)
            .protect(found);
      }
      for (String path : paths) {
        tasks.guard(path, () -> removal.operand(path, found.get(path), in.has("r"), in.has("f")));
      }
      tasks.join();
      return tasks.failures() == 0 ? ExitCode.GOOD : ExitCode.FAILED;
    }
  }

  /** Reports each failure and goes on. One thread walks, and parallel tasks unlink. */
  public static final class Removal extends TreeRemoval {
    private final RemoteFiles files;
    private final Tasks tasks;
    private final Progress progress;
    private final boolean removesVersions;

    /** For each open directory, the number of failures before it was entered. */
    private final Deque<Long> earlierFailures = new ArrayDeque<>();

    public Removal(RemoteFiles files, Tasks tasks, Progress progress, boolean removesVersions) {
      this.removesVersions = removesVersions;
      this.files = files;
      this.tasks = tasks;
      this.progress = progress;
    }

    /**
     * Checks all operands before removing any. {@link #operand} reports paths that do not resolve.
     *
     * @return the objects that the other operands name now
     */
    Map<String, MasterReply.Resolved> requireAllRemovable(List<String> operands, boolean recursive)
        throws IOException {
      Map<String, MasterReply.Resolved> found = new LinkedHashMap<>();
      List<Long> trees = new ArrayList<>();
      for (String operand : operands) {
        MasterReply.Resolved r;
        try {
          r = files.resolve(Paths.normalize(operand), false);
        } catch (AshlarException e) {
          if (Retry.isOutage(e)) {
            throw e;
          }
          continue;
        }
        if (r.attr().inode() != Attr.ROOT) {
          found.put(operand, r);
          files.protectUsedVolumes(r.parent(), r.name());
          if (recursive && r.attr().isDirectory()) {
            trees.add(r.attr().inode());
          } else if (operands.size() > 1) {
            files.requireUnlocked(operand, r.attr().inode());
          }
        }
      }
      try {
        files.requireRemovable(trees);
        for (Map.Entry<String, MasterReply.Resolved> operand : found.entrySet()) {
          Attr top = operand.getValue().attr();
          if (recursive
              && !removesVersions
              && top.isDirectory()
              && top.size() > 0
              && isVersionedBucket(top.inode())) {
            throw versionsRefusal(operand.getKey());
          }
        }
      } catch (AshlarException e) {
        throw new AshlarException(e.code(), e.getMessage() + ". Nothing was removed", e);
      }
      return found;
    }

    /**
     * @param first the object that the operand named when the command began, if any
     */
    public void operand(
        String operand, MasterReply.@Nullable Resolved first, boolean recursive, boolean force)
        throws IOException {
      String path = Paths.normalize(operand);
      if (path.equals("/")) {
        throw new FailedException(
            "The root directory cannot be removed: specify its entries instead");
      }
      if (List.of(".", "..").contains(Paths.name(operand.replaceAll("/+$", "")))) {
        throw new FailedException("Refusing to remove '.' or '..': specify the directory by name");
      }
      MasterReply.Resolved r =
          force
              ? Calls.orNull(() -> files.resolve(path, false), ErrorCode.NOT_FOUND)
              : files.resolve(path, false);
      if (r == null) {
        return;
      }
      if (first == null || first.attr().inode() != r.attr().inode()) {
        throw new FailedException(path + " was created after this command began, so it stays");
      }
      files.protectUsedVolumes(r.parent(), r.name());
      if (!r.attr().isDirectory()) {
        if (operand.endsWith("/")) {
          throw new FailedException(path + " is not a directory");
        }
        remove(r.parent(), new MasterReply.Entry(r.name(), r.attr()));
      } else if (recursive) {
        try (Closeable _ = this) {
          run(this::open, r.parent(), path, new MasterReply.Entry(r.name(), r.attr()));
        }
      } else {
        throw new FailedException(
            path + " is a directory; use rm -r to remove it and its contents");
      }
    }

    private Subtrees.Cursor open(String path, MasterReply.Entry directory) {
      earlierFailures.push(tasks.failures());
      Iterator<MasterReply.Entry> entries = files.listPresent(directory.attr().inode());
      return current -> {
        try {
          return !tasks.stopped() && entries.hasNext() ? entries.next() : null;
        } catch (UncheckedIOException e) {
          tasks.failed(current, e);
          return null;
        }
      };
    }

    @Override
    public boolean visit(long parent, String path, MasterReply.Entry entry) throws IOException {
      try {
        return super.visit(parent, path, entry);
      } catch (AshlarException e) {
        tasks.failed(path, e);
        return false;
      }
    }

    @Override
    public void leave(long parent, String path, MasterReply.Entry directory) {
      tasks.guard(path, () -> super.leave(parent, path, directory));
      earlierFailures.pop();
    }

    @Override
    protected Closeable lockTree(long directory) throws AshlarException {
      return files.lockTree(directory);
    }

    @Override
    protected boolean isVersionedBucket(long directory) throws AshlarException {
      return files.isVersionedBucket(directory);
    }

    @Override
    protected boolean removesVersions() {
      return removesVersions;
    }

    @Override
    protected Attr lookup(long parent, String name) throws AshlarException {
      return files.lookup(parent, name);
    }

    @Override
    protected Optional<Boolean> leadsTo(String path, long inode) throws AshlarException {
      return path.length() > MAX_RESOLVED_PATH
          ? Optional.empty()
          : Optional.of(
              Calls.orElse(
                  () -> files.resolve(path, false).attr().inode() == inode,
                  false,
                  ErrorCode.NOT_FOUND,
                  ErrorCode.NOT_DIRECTORY));
    }

    @Override
    protected void unlink(long parent, String path, MasterReply.Entry file) throws IOException {
      tasks.start(path, () -> remove(parent, file));
    }

    @Override
    protected void rmdir(long parent, String path, MasterReply.Entry directory) throws IOException {
      tasks.join();
      // After a failure below, "not empty" for every ancestor would add no information.
      if (!tasks.stopped() && tasks.failures() == earlierFailures.element()) {
        remove(parent, directory);
      }
    }

    /** An entry that another client has already removed is not an error. */
    private void remove(long parent, MasterReply.Entry entry) throws IOException {
      if (files.remove(parent, entry.name(), entry.attr())) {
        progress.file();
      }
    }
  }
}
