package dev.ashlar.master.state.level1;

import dev.ashlar.master.state.content.Commits;
import dev.ashlar.master.state.content.ExtentCommands;
import dev.ashlar.master.state.content.FileCommits;
import dev.ashlar.master.state.content.FileContents;
import dev.ashlar.master.state.content.FileNamer;
import dev.ashlar.master.state.content.LeaseTable;
import dev.ashlar.master.state.namespace.DirectoryEntries;
import dev.ashlar.master.state.posix.PosixCommands;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Continuation.Kind;
import dev.ashlar.master.state.table.OldRows;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.CommitFiles.File;
import dev.ashlar.protocol.message.CommitFiles.Leased;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.PosixCommand;
import java.util.List;

/**
 * The only entry point to the code for old feature levels. It applies the commands that {@code
 * CommitFiles} replaced, changes and migrates the rows of level 1, and shows extent maps to clients
 * of that level. Old log entries replay through it, so its results must never change.
 */
public final class Level1 implements OldRows {
  /** Supplies the addresses and token for reading a chunk, which only the leader knows. */
  @FunctionalInterface
  public interface Locator {
    /**
     * Locates the chunk at an index of a file.
     *
     * @param includeMissing whether to include blocks recorded as missing if too few others are
     *     readable
     */
    ChunkPlace locate(int index, ChunkRow row, boolean includeMissing);
  }

  private final Changes c;

  public Level1(Changes c) {
    this.c = c;
  }

  // Old commands, which old clients also send at later levels.

  public MasterReply allocate(long client, Command.Allocate m) {
    return new FixedChunkStaging(c).allocate(client, m);
  }

  public MasterReply commit(DirectoryEntries names, long client, Command.Commit m) {
    LeaseTable leases = new LeaseTable(c);
    return new FixedChunkCommit(c, leases, contents(), new Commits(c), new FileNamer(c, names))
        .apply(client, m);
  }

  public MasterReply commit(DirectoryEntries names, long client, Command.CommitPack m) {
    return new PackCommit(c, names).commit(client, m);
  }

  /** Translates a commit of levels 2 and 3 into the {@link CommitFiles} that replaced it. */
  public MasterReply commit(FileCommits commits, ExtentCommand.CommitExtents m) {
    ExtentCommands.requireExtents(c);
    Leased target = new Leased(m.inode(), m.epoch(), m.baseVersion(), m.release());
    File file = new File(target, m.edits(), m.size(), m.modifiedNs(), FileNamer.nameOf(m.link()));
    return commits.commitFile(
        new CommitFiles(m.inode(), m.epoch(), m.parts(), m.chunks(), List.of(file), m.next()),
        Kind.COMMIT_EXTENTS);
  }

  /** Translates a pack of levels 2 and 3 into the {@link CommitFiles} that replaced it. */
  public MasterReply commit(FileCommits commits, PosixCommand.CommitSmallFiles m) {
    PosixCommands.requireExtents(c);
    List<File> files = m.files().stream().map(file -> file(file, m.chunk().index())).toList();
    return commits.commitPack(
        new CommitFiles(m.inode(), m.epoch(), 0, List.of(m.chunk()), files, m.next()),
        Kind.SMALL_FILE);
  }

  /** An empty file also gets an edit, because these levels refuse it. */
  private static File file(PosixCommand.SmallContent m, int slot) {
    return new File(
        new Leased(m.inode(), m.epoch(), ExtentCommand.LATEST, m.release()),
        List.of(new ExtentCommand.Edit(0, m.length(), slot, m.offset())),
        m.length(),
        m.modifiedNs(),
        null);
  }

  /** Drops more chunks of a large file that was deleted at level 1. */
  public void dropOrphan(long inode) {
    new FixedChunkFormat(c, contents()).dropOrphan(inode);
  }

  /** Migrates about {@code rows} chunks and slices of any files. */
  public void migrateStep(int rows) {
    new Migration(c).step(rows);
  }

  // Operations on level-1 rows that current commands need.

  @Override
  public int migrateRange(long inode, long from, long to, int limit) {
    return new Migration(c).range(inode, from, to, limit);
  }

  @Override
  public void migrateChunk(long group, long chunk) {
    new Migration(c).chunk(group, chunk);
  }

  @Override
  public void migrateSlice(long inode) {
    new Migration(c).slice(inode);
  }

  @Override
  public void extendChunk(Attr file, int index, ChunkRow longer) {
    var _ = new ExtentFormat(c, contents()).extend(file, index, longer);
  }

  @Override
  public void replaceChunk(long inode, int index, ChunkRow old, ChunkRow row) {
    FixedChunkFormat.putChunk(c, inode, index, old, row);
  }

  @Override
  public void resize(Attr file, long size) {
    new FixedChunkFormat(c, contents()).resize(file, size);
  }

  @Override
  public void deleteContent(Attr file) {
    new FixedChunkFormat(c, contents()).delete(file);
  }

  private FileContents contents() {
    return new FileContents(c, new LeaseTable(c));
  }

  // Files as level-1 clients see them.

  /**
   * Whether an allocation at this index extends the file's chunk instead of staging a new one.
   *
   * @param group the group for a new chunk; 0 if the leader has no better one
   */
  public static boolean extendsChunk(Tables t, long inode, int index, boolean fresh, long group) {
    return FixedChunkStaging.base(t, inode, index, fresh, group) != null;
  }

  /** Returns up to {@code count} chunks of a file or pack, from index {@code first} on. */
  public static MasterReply.Layout layout(
      Tables t, Locator locator, long inode, int first, int count) {
    return new FixedChunkLayouts(t, locator).layout(inode, first, count);
  }

  /** Returns up to {@code limit} chunks of a file for a scan, from index {@code first} on. */
  public static List<ChunkPlace> scannedChunks(
      Tables t, Locator locator, Attr file, int first, int limit) {
    return new FixedChunkLayouts(t, locator).scanned(file, first, limit);
  }

  /** Whether this is the number of a migrated pack, which has no inode. */
  public static boolean isMigratedPack(Tables t, long number) {
    return FixedChunkLayouts.packChunk(t, number) != null;
  }
}
