package dev.ashlar.cli.files;

import dev.ashlar.cli.Action;
import dev.ashlar.cli.ActionCommand;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Json;
import dev.ashlar.cli.Progress;
import dev.ashlar.cli.Sizes;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.cli.remote.RemoteFiles;
import dev.ashlar.cli.transfer.PolicyChange;
import dev.ashlar.cli.walk.Tasks;
import dev.ashlar.cli.walk.TreeWalk;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Paths;
import dev.ashlar.client.policy.DefaultPolicyChanges;
import dev.ashlar.client.policy.PolicyCheck;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.message.AdminRequest;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.TreeReply;
import java.io.IOException;
import java.io.PrintStream;
import java.util.List;
import java.util.Map;
import org.apache.commons.cli.Option;

/** policy: changes the redundancy of files and directories, or the default of the cluster. */
public final class PolicyCommand extends ActionCommand {
  private static final int PARALLEL = 4;
  private static final int PARALLEL_METADATA = 32;

  public PolicyCommand() {
    super(
        "policy",
        "show or change the redundancy policy of files and directories",
        """
        POLICY is rs-K-M, xor-K-1 or mirror-N; with the suffix @ssd, the data is stored on SSDs.
        Files stay readable and writable while they are re-encoded;
        their content, holes and modification times do not change. If the command is interrupted, run it again:
        it skips data that already has the new policy. 'policy get' shows the current policy.
        """,
        "ashlar policy set /images/vm1.raw mirror-3",
        "ashlar policy set -r /archive rs-6-3",
        "ashlar policy set /.volumes/db mirror-3@ssd",
        "ashlar policy get /archive",
        "ashlar policy default rs-4-2");
  }

  @Override
  public List<Action> subcommands() {
    return List.of(
        Action.of(
            "get PATH",
            "show the policy of a file, or the policy for the new files of a directory",
            PolicyCommand::get,
            CommandOptions.flag("json", "print a JSON object")),
        Action.of(
            "set PATH POLICY",
            "re-encode a file, or set the policy for the new files of a directory",
            PolicyCommand::set,
            new Option(
                "r",
                "recursive",
                false,
                "re-encode all files below a directory, without following symbolic links"),
            CommandOptions.flag(
                "force", "accept a policy without redundancy, or SSDs that seem to lack the space"),
            CommandOptions.value(
                "parallel", "N", "files to re-encode in parallel (default " + PARALLEL + ")")),
        Action.of(
            "default [POLICY]",
            "show or change the cluster's policy for new files whose directories set none",
            PolicyCommand::showOrSetDefault,
            CommandOptions.flag("force", "accept a policy without redundancy"),
            CommandOptions.flag(
                "reencode",
                "also re-encode the files that only had the previous default, in the background"),
            CommandOptions.flag("json", "print a JSON object")));
  }

  private static void get(Invocation in) throws UsageException, IOException {
    record Shown(String path, String policy, boolean inherited) {}
    String path = Paths.normalize(CommandOptions.remote(in.operands().getFirst()));
    try (Connection connection = Connection.open(in)) {
      Attr attr = connection.files().resolve(path, true).attr();
      if (!attr.isDirectory() && attr.type() != FileType.FILE) {
        throw new FailedException(
            path + " is neither a regular file nor a directory, so it has no policy");
      }
      boolean inherited = attr.policy().isEmpty();
      String policy = inherited ? inheritedPolicy(connection.fs(), attr) : attr.policy();
      in.terminal()
          .out()
          .println(
              in.has("json")
                  ? Json.pretty(new Shown(path, policy, inherited))
                  : policy + (inherited ? " (inherited)" : ""));
    }
  }

  /** The policy of the nearest ancestor that has one, or else the cluster's default. */
  private static String inheritedPolicy(AshlarFileSystem fs, Attr directory) throws IOException {
    Attr current = directory;
    while (current.policy().isEmpty()) {
      Attr parent = fs.lookup(current.inode(), "..");
      if (parent.inode() == current.inode()) {
        return fs.statfs().policy();
      }
      current = parent;
    }
    return current.policy();
  }

  private static void showOrSetDefault(Invocation in) throws UsageException, IOException {
    String policy =
        in.operands().isEmpty() ? null : CommandOptions.policy("POLICY", in.operands().getFirst());
    if (policy != null && Policy.parse(policy).m() == 0 && !in.has("force")) {
      throw new FailedException(
          "With "
              + policy
              + ", one failed disk would destroy new files: choose a policy with parity, or add --force");
    }
    try (Connection connection = Connection.open(in)) {
      PrintStream out = in.terminal().out();
      if (policy == null) {
        String current = connection.fs().statfs().policy();
        out.println(in.has("json") ? Json.pretty(Map.of("policy", current)) : current);
        return;
      }
      if (!Policy.parse(policy).ssd()) { // the masters refuse those
        PolicyCheck.requireEnoughDisks(connection.fs(), Policy.parse(policy));
      }
      if (in.has("reencode")) {
        new DefaultPolicyChanges(connection.fs()).announce(policy);
      }
      String outcome =
          connection.fs().admin().administer(new AdminRequest.SetDefaultPolicy(policy));
      if (in.has("json")) {
        out.println(Json.pretty(Map.of("policy", policy)));
        return;
      }
      out.println(outcome + ".");
      out.println(
          in.has("reencode")
              ? "The files that only had the previous default follow in the background; see 'ashlar jobs'."
              : "Existing files keep their policies. "
                  + ShellWords.command("ashlar policy set -r PATH %s", policy)
                  + " re-encodes them.");
      String ofRoot = connection.files().resolve("/", true).attr().policy();
      if (!ofRoot.isEmpty() && !ofRoot.equals(policy)) {
        out.println(
            "New files still get "
                + ofRoot
                + ", which is set on /. "
                + ShellWords.command("ashlar policy set / %s", policy)
                + " changes that.");
      }
    }
  }

  private static void set(Invocation in) throws UsageException, IOException {
    String path = Paths.normalize(CommandOptions.remote(in.operands().getFirst()));
    String policy = CommandOptions.policy("POLICY", in.operands().getLast());
    int parallel = in.integer("parallel", PARALLEL, 1, PutCommand.MAX_PARALLEL);
    try (Connection connection = Connection.open(in)) {
      RemoteFiles files = connection.files();
      Attr attr = files.resolve(path, true).attr();
      PolicyCheck.requireEnoughDisks(connection.fs(), Policy.parse(policy));
      if (attr.isDirectory() && !in.has("r")) {
        files.setDirectoryPolicy(attr.inode(), policy);
        in.terminal()
            .out()
            .printf(
                "New files in %s will use %s. Add -r to re-encode existing files.%n",
                in.terminal().printable(path), policy);
        return;
      }
      VolumePolicyChange volumes = new VolumePolicyChange(connection.fs(), in.terminal());
      volumes.requireNoStore(path, policy);
      if (volumes.answerForSnapshot(path, attr, policy)) {
        return;
      }
      if (Policy.parse(policy).m() == 0
          && !in.has("force")
          && (attr.isDirectory() || !attr.policy().equals(policy))) {
        throw new FailedException(
            "With %s, one failed disk would destroy the data in %s: choose a policy with parity, such as mirror-2, or add --force"
                .formatted(policy, path));
      }
      if (Policy.parse(policy).ssd() && !in.has("force")) {
        requireSsdSpace(connection, attr, policy);
      }
      long done = reencode(in, files, TreeWalk.Node.root(path, attr), policy, parallel);
      if (attr.isDirectory() || !volumes.complete(path, attr, policy)) {
        in.terminal()
            .out()
            .println(done + (done == 1 ? " file now uses " : " files now use ") + policy + ".");
      }
    }
  }

  /** A move that fills the SSDs would stop all writers there, including those of these files. */
  private static void requireSsdSpace(Connection connection, Attr attr, String policy)
      throws IOException {
    MasterReply.Space space = connection.fs().admin().space(policy);
    long bytes = 0;
    if (attr.isDirectory()) {
      TreeReply.Totals tree = connection.files().usage(attr.inode()).totals();
      // All data on the SSDs may belong to this tree.
      long moved = space.usableBytes() - space.usableFreeBytes();
      bytes = tree == null ? 0 : tree.allocatedBytes() - moved;
    } else if (attr.type() == FileType.FILE && !Policy.parse(attr.policy()).ssd()) {
      bytes = connection.fs().internal().usage(attr.inode()).usage().allocatedBytes();
    }
    if (bytes > space.usableFreeBytes()) {
      throw new FailedException(
          "This would move %s to the SSDs, which have %s free under %s: add SSDs, or add --force if most of the data is shared by clones"
              .formatted(Sizes.human(bytes), Sizes.human(space.usableFreeBytes()), policy));
    }
  }

  private static long reencode(
      Invocation in, RemoteFiles files, TreeWalk.Node root, String policy, int parallel)
      throws IOException {
    try (Progress progress = Progress.start("policy", in.terminal())) {
      Tasks tasks =
          new Tasks(
              Math.max(parallel, PARALLEL_METADATA),
              sentence -> progress.say("ashlar policy: " + sentence));
      new PolicyChange(files, tasks, parallel, progress, policy).apply(root);
      if (tasks.failures() > 0) {
        throw new FailedException(
            "The change is incomplete. Fix the error above, then run the same command to resume");
      }
      return progress.doneFiles();
    }
  }
}
