package dev.ashlar.master.state.level1;

import dev.ashlar.master.state.content.Commits;
import dev.ashlar.master.state.content.Commits.Accepted;
import dev.ashlar.master.state.content.FileCommits;
import dev.ashlar.master.state.content.FileContents;
import dev.ashlar.master.state.content.FileNamer;
import dev.ashlar.master.state.content.LeaseTable;
import dev.ashlar.master.state.content.Staging;
import dev.ashlar.master.state.content.WriterCommands;
import dev.ashlar.master.state.namespace.DirectoryEntries;
import dev.ashlar.master.state.posix.ChangeLog;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.Command.PackedFile;
import dev.ashlar.protocol.message.CommitFiles.Created;
import dev.ashlar.protocol.message.CommitFiles.File;
import dev.ashlar.protocol.message.CommitFiles.Name;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterReply.PackedOutcome;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Applies {@link Command.CommitPack}, which commits one chunk and creates the small files in it.
 * The pack is accepted or refused as a whole; then each file is created or refused atomically.
 */
final class PackCommit {
  /** The refusal of a file beyond the budget. On CONFLICT, a client writes the file separately. */
  private static final ErrorReply BEYOND_BUDGET =
      new ErrorReply(ErrorCode.CONFLICT, "The pack has too many files in deep directories");

  private final Changes c;
  private final LeaseTable leases;
  private final FileContents contents;
  private final DirectoryEntries names;
  private final Commits commits;
  private final Staging staging;
  private final WriterCommands writers;

  PackCommit(Changes c, DirectoryEntries names) {
    this.c = c;
    this.names = names;
    leases = new LeaseTable(c);
    contents = new FileContents(c, leases);
    commits = new Commits(c);
    staging = new Staging(c);
    writers = new WriterCommands(c, leases, contents, names, staging);
  }

  /** The pack that receives the files. Pack and policy are null if all files are empty. */
  private record Target(ContentFormat.@Nullable Pack pack, long bytes, @Nullable Policy policy) {}

  MasterReply commit(long client, Command.CommitPack m) {
    if (m.files().size() + m.moves().size() > Command.CommitPack.MAX_FILES) {
      throw new Refusal(
          ErrorCode.INVALID,
          "A pack can take at most " + Command.CommitPack.MAX_FILES + " files at once");
    }
    boolean next = m.next() && m.inode() != 0 && m.groups().length == 1;
    Target target = m.inode() == 0 ? new Target(null, 0, null) : begin(client, m, next);
    List<PackedOutcome> outcomes = new ArrayList<>();
    for (PackedFile file : m.files()) {
      if (c.level() < FeatureLevel.READ_BUDGET) {
        outcomes.add(outcome(file, target));
      } else if (c.budget() > 0) {
        outcomes.add(outcome(file, target));
        ChangeLog.recordPack(c, client, List.of(), names.takeChanges());
        c.spendReads();
      } else {
        outcomes.add(new PackedOutcome(null, BEYOND_BUDGET));
      }
    }
    if (target.pack != null) {
      target.pack.finish(m.moves());
    }
    return new MasterReply.Packed(
        outcomes,
        next && target.policy != null
            ? writers.stage(
                client, new Command.Stage(0, 0, 0, 0, target.policy.toString(), 1, m.groups()))
            : null);
  }

  /**
   * @param next whether to validate the staging of the next pack too
   */
  private Target begin(long client, Command.CommitPack m, boolean next) {
    leases.require(m.inode(), m.epoch(), client);
    InodeRow staged = Inodes.file(c, m.inode());
    if (staged.attr().links() > 0 || staged.attr().version() > 0) {
      throw new Refusal(
          ErrorCode.INVALID,
          Inodes.path(c, m.inode()) + ": has a name or content already, so it cannot be a pack");
    }
    if (m.chunks().size() != 1 || m.chunks().getFirst().index() != 0) {
      throw new Refusal(ErrorCode.INVALID, "A pack has one chunk, with number 0");
    }
    Policy policy = Inodes.policy(staged.attr().policy());
    long bytes = m.chunks().getFirst().length();
    Accepted accepted = commits.check(m.inode(), m.epoch(), bytes, policy, m.chunks().getFirst());
    if (next) {
      staging.check(policy, 0, 1, m.groups(), _ -> true);
    }

    Staging.removeStaged(c, m.inode(), 0, accepted.staged());
    leases.end(m.inode());
    return new Target(ContentFormat.of(c, contents).beginPack(staged, accepted), bytes, policy);
  }

  private PackedOutcome outcome(PackedFile file, Target target) {
    try {
      return new PackedOutcome(create(file, target), null);
    } catch (Refusal refusal) {
      return new PackedOutcome(null, refusal.reply().withoutReason());
    }
  }

  /** Creates a file as {@link FileCommits} does, with the errors and the order of level 1. */
  private Attr create(PackedFile f, Target target) {
    Name name = Name.of(f.link().parent(), f.link().name(), f.link().replace());
    Supplier<String> path = () -> Inodes.path(c, name.parent(), name.name());
    FileNamer namer = new FileNamer(c, names);
    InodeRow directory = namer.check(name);
    Policy policy = Inodes.policyFor(c, name.parent(), f.policy());
    if (f.offset() < 0 || f.length() < 0 || f.offset() > target.bytes - f.length()) {
      throw new Refusal(ErrorCode.INVALID, path.get() + ": does not lie in its pack");
    }
    if (target.policy != null) {
      FileCommits.requirePolicy(c, path, policy, target.policy);
    }
    namer.checkQuota(name, f::length);
    EntryRow existing = c.entry(name.parent(), name.name());
    if (existing != null) {
      names.remove(name.parent(), name.name(), existing);
    }
    Created created = new Created(f.mode(), f.uid(), f.gid(), f.policy());
    File file = File.packed(created, 0, f.offset(), f.length(), f.modifiedNs(), name);
    return namer.create(
        directory,
        created,
        policy,
        file,
        attr -> {
          if (target.pack != null && f.length() > 0) {
            target.pack.add(attr, f.offset(), f.length());
          }
        });
  }
}
