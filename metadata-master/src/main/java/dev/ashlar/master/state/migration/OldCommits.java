package dev.ashlar.master.state.migration;

import dev.ashlar.master.state.commit.FileCommits;
import dev.ashlar.master.state.commit.PackSteps;
import dev.ashlar.master.state.content.Commits;
import dev.ashlar.master.state.content.Commits.Accepted;
import dev.ashlar.master.state.content.ContentChanges;
import dev.ashlar.master.state.content.FileNamer;
import dev.ashlar.master.state.content.StepwiseEdit;
import dev.ashlar.master.state.content.WriterCommands;
import dev.ashlar.master.state.extent.ExtentEditor;
import dev.ashlar.master.state.extent.Staging;
import dev.ashlar.master.state.file.DirectoryEntries;
import dev.ashlar.master.state.file.FileContents;
import dev.ashlar.master.state.file.LeaseTable;
import dev.ashlar.master.state.quota.QuotaTable;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Continuation.Kind;
import dev.ashlar.master.state.table.ExtentRows.ChunkEntry;
import dev.ashlar.master.state.table.ExtentRows.ExtentRow;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.OldLevel;
import dev.ashlar.master.state.table.Policies;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Rows.SliceRow;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.CommitFiles.Created;
import dev.ashlar.protocol.message.CommitFiles.File;
import dev.ashlar.protocol.message.CommitFiles.Leased;
import dev.ashlar.protocol.message.CommitFiles.Name;
import dev.ashlar.protocol.message.CommittedChunk;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentCommand.Allocation;
import dev.ashlar.protocol.message.ExtentCommand.Edit;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.PosixCommand;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Translates the commands that {@link CommitFiles} replaced, which old log entries contain. The
 * code of that command publishes them. Those of level 1 have checks of their own, because their
 * refusals and the order of those must never change.
 */
public record OldCommits(Changes c, DirectoryEntries names, long client, FileCommits commits) {
  public MasterReply commit(ExtentCommand.CommitExtents m) {
    c.requireLevel(OldLevel.EXTENTS, "Overwriting, cloning or re-encoding a file");
    Leased target = new Leased(m.inode(), m.epoch(), m.baseVersion(), m.release());
    File file =
        new File(target, m.edits(), m.size(), m.modifiedNs(), ContentChanges.nameOf(m.link()));
    return commits.commitFile(
        new CommitFiles(m.inode(), m.epoch(), m.parts(), m.chunks(), List.of(file), m.next()),
        Kind.COMMIT_EXTENTS);
  }

  public MasterReply commit(PosixCommand.CommitSmallFiles m) {
    c.requireLevel(OldLevel.EXTENTS, "Sharing, locking or watching files");
    List<File> files = m.files().stream().map(file -> file(file, m.chunk().index())).toList();
    return commits.commitPack(
        new CommitFiles(m.inode(), m.epoch(), 0, List.of(m.chunk()), files, m.next()),
        Kind.SMALL_FILE);
  }

  /** An empty file also gets an edit, because this command refuses it. */
  private static File file(PosixCommand.SmallContent m, int slot) {
    Leased target = new Leased(m.inode(), m.epoch(), ExtentCommand.LATEST, m.release());
    List<Edit> edits = List.of(new Edit(0, m.length(), slot, m.offset()));
    return new File(target, edits, m.length(), m.modifiedNs(), null);
  }

  /** Each chunk replaces the whole range of its index, or extends the chunk that is there. */
  public MasterReply commit(Command.Commit m) {
    new LeaseTable(c).require(m.inode(), m.epoch(), client);
    InodeRow file = Inodes.file(c, m.inode());
    Policy policy = LeaseTable.writerPolicy(c, file.attr());
    FileContents.requireValidSize(m.size(), policy);
    Name name = ContentChanges.nameOf(m.link());
    FileNamer namer = new FileNamer(c, names);
    if (QuotaTable.any(c)) {
      namer.check(file, name, m.release());
      namer.checkQuota(file, name, () -> ContentChanges.of(m, policy).last().edits(), m.size());
    }
    boolean large =
        c.has(OldLevel.ENTRY_BUDGET)
            && StepwiseEdit.startIfLarge(c, file.attr(), ContentChanges.of(m, policy));
    Map<Integer, Accepted> accepted = large ? Map.of() : checkChunks(m, policy);
    namer.check(file, name, m.release());
    if (large) {
      return new MasterReply.Done();
    }
    List<Edit> edits = new ArrayList<>();
    Map<Integer, ChunkRow> chunks = new HashMap<>();
    for (Accepted chunk : accepted.values()) {
      long start = chunk.index() * policy.chunkBytes();
      long present = adopt(m.inode(), chunk);
      if (present == 0) { // at once, since that can decide whether a later chunk may be extended
        ExtentEditor.next(c, file.attr()).punch(start, start + policy.chunkBytes());
      }
      if (present < chunk.row().storedLength()) {
        edits.add(
            new Edit(
                start + present, chunk.row().storedLength() - present, chunk.index(), present));
        chunks.put(chunk.index(), chunk.row());
      }
    }
    return commits.publish(file, ContentChanges.of(m, policy), edits, chunks, Allocation.NONE);
  }

  /** Like {@link Commits#adopt}. At level 1, a file has a chunk without any edit. */
  private long adopt(long inode, Accepted chunk) {
    if (c.has(OldLevel.EXTENTS)) {
      return new Commits(c).adopt(inode, inode, chunk);
    }
    new FixedChunkFormat(c).putChunk(inode, chunk.index(), chunk.row());
    Staging.removeStaged(c, inode, chunk.index(), chunk.staged());
    return chunk.row().storedLength();
  }

  private Map<Integer, Accepted> checkChunks(Command.Commit m, Policy policy) {
    Map<Integer, Accepted> accepted = new LinkedHashMap<>();
    for (CommittedChunk chunk : m.chunks()) {
      if (accepted.containsKey(chunk.index())) {
        throw new Refusal(
            ErrorCode.INVALID, "Chunk " + chunk.index() + " is named twice in one commit");
      }
      accepted.put(
          chunk.index(), new Commits(c).check(m.inode(), m.epoch(), m.size(), policy, chunk));
    }
    return accepted;
  }

  /** The staged file becomes the pack. Without one, all files are empty. */
  public MasterReply commit(Command.CommitPack m) {
    if (m.files().size() + m.moves().size() > Command.CommitPack.MAX_FILES) {
      throw new Refusal(
          ErrorCode.INVALID,
          "A pack can take at most " + Command.CommitPack.MAX_FILES + " files at once");
    }
    boolean next = m.next() && m.groups().length == 1;
    ChunkRow pack = m.inode() == 0 ? null : adoptPack(m, next);
    List<File> files = m.files().stream().map(OldCommits::file).toList();
    MasterReply done =
        new PackSteps(c, names, client)
            .start(Kind.COMMIT_PACK, 0, pack, files, List.of(), file -> create(file, pack));
    if (pack != null && !c.has(OldLevel.EXTENTS)) { // later levels compact packs by relocation
      new FixedChunkFormat(c).finishPack(m.inode(), m.moves());
    }
    return new MasterReply.Packed(
        ((ExtentReply.FilesCommitted) Objects.requireNonNull(done)).outcomes(),
        pack == null || !next
            ? null
            : new WriterCommands(c, names)
                .stage(
                    client,
                    new Command.Stage(0, 0, 0, 0, c.policyOf(pack.group()), 1, m.groups())));
  }

  /** An empty file also gets an edit, because its offset is checked. */
  private static File file(Command.PackedFile f) {
    Created target = new Created(f.mode(), f.uid(), f.gid(), f.policy());
    Name name = Name.of(f.link().parent(), f.link().name(), f.link().replace());
    List<Edit> edits = List.of(new Edit(0, f.length(), 0, f.offset()));
    return new File(target, edits, f.length(), f.modifiedNs(), name);
  }

  /**
   * @param next whether to check the staging of the next pack too
   */
  private ChunkRow adoptPack(Command.CommitPack m, boolean next) {
    LeaseTable leases = new LeaseTable(c);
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
    CommittedChunk chunk = m.chunks().getFirst();
    Accepted accepted = new Commits(c).check(m.inode(), m.epoch(), chunk.length(), policy, chunk);
    if (next) {
      new Staging(c).check(policy, 0, 1, m.groups(), _ -> true);
    }
    var _ = adopt(m.inode(), accepted);
    leases.end(m.inode());
    if (c.has(OldLevel.EXTENTS)) {
      new FileContents(c).deleteInode(staged);
      c.chunkChanges()
          .putChunkEntry(ChunkEntry.unreferenced(m.inode(), accepted.row()).asPack(m.inode()));
    } else {
      new FixedChunkFormat(c).beginPack(staged, chunk.length());
    }
    return accepted.row();
  }

  private Attr create(File file, @Nullable ChunkRow pack) {
    if (c.has(OldLevel.READ_BUDGET) && c.budget() == 0) {
      // On CONFLICT, a client writes the file separately.
      throw new Refusal(ErrorCode.CONFLICT, "The pack has too many files in deep directories");
    }
    Name name = Objects.requireNonNull(file.name());
    Supplier<String> path = () -> Inodes.path(c, name.parent(), name.name());
    FileNamer namer = new FileNamer(c, names);
    InodeRow directory = namer.check(name);
    Created target = (Created) file.target();
    Policy policy = Inodes.policyFor(c, name.parent(), target.policy());
    long offset = file.edits().getFirst().chunkOffset();
    if (offset < 0
        || file.size() < 0
        || offset > (pack == null ? 0 : pack.storedLength()) - file.size()) {
      throw new Refusal(ErrorCode.INVALID, path.get() + ": does not lie in its pack");
    }
    if (pack != null) {
      FileCommits.requirePolicy(c, path, policy, Policies.of(c.policyOf(pack.group())));
    }
    return namer.create(
        directory,
        target,
        policy,
        file,
        attr -> {
          if (pack != null && file.size() > 0) {
            fill(attr, ExtentRow.of(0, file.size(), pack, offset));
          }
        });
  }

  private void fill(Attr file, ExtentRow range) {
    if (c.has(OldLevel.EXTENTS)) {
      ExtentEditor.initPacked(c, file, range);
    } else {
      new Slices(c)
          .put(
              file.inode(),
              new SliceRow(c.entryOf(range).inode(), range.chunkOffset(), range.length()));
    }
  }
}
