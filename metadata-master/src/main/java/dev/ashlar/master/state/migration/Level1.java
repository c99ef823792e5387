package dev.ashlar.master.state.migration;

import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.OldRows;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.MasterReply;

/**
 * The entry point to the code for feature level 1, beside {@link OldCommits}. It changes and
 * migrates the rows of that level. Old log entries replay through it, so its results must never
 * change.
 */
public record Level1(Changes c) implements OldRows {
  // Commands that only old log entries contain.

  public MasterReply allocate(long client, Command.Allocate m) {
    return new FixedChunkStaging(c).allocate(client, m);
  }

  /** Drops more chunks of a large file that was deleted at level 1. */
  public void dropOrphan(long inode) {
    new FixedChunkFormat(c).dropOrphan(inode);
  }

  /** Migrates about {@code rows} chunks and slices of any files. */
  public void migrateStep(int rows) {
    new ExtentConversion(c).step(rows);
  }

  // Operations on level-1 rows that current commands need.

  @Override
  public int migrateRange(long inode, long from, long to, int limit) {
    return new ExtentConversion(c).range(inode, from, to, limit);
  }

  @Override
  public void migrateChunk(long group, long chunk) {
    new ExtentConversion(c).chunk(group, chunk);
  }

  @Override
  public void migrateSlice(long inode) {
    new ExtentConversion(c).slice(inode);
  }

  @Override
  public long extendChunk(long inode, int index, ChunkRow row) {
    return ChunkExtension.extend(c, inode, index, row);
  }

  @Override
  public boolean hasRow(byte[] key) {
    return c.has(LaterRows.firstLevel(key));
  }

  @Override
  public void replaceChunk(long inode, int index, ChunkRow old, ChunkRow row) {
    FixedChunkFormat.putChunk(c, inode, index, old, row);
  }

  @Override
  public void resize(Attr file, long size) {
    new FixedChunkFormat(c).resize(file, size);
  }

  @Override
  public void deleteContent(Attr file) {
    new FixedChunkFormat(c).delete(file);
  }
}
