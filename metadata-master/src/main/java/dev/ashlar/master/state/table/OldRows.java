package dev.ashlar.master.state.table;

import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.protocol.message.Attr;

/**
 * Changes and migrates the rows that remain from feature level 1, in which a file consists of
 * chunks of a fixed size. An instance works for one command.
 */
public interface OldRows {
  /** Whether the level of an old log entry had this row. */
  boolean hasRow(byte[] key);

  /** Migrates a file's slice and up to {@code limit} chunks in a range; returns the row count. */
  int migrateRange(long inode, long from, long to, int limit);

  /** Migrates one chunk, if it exists and has the format of level 1. */
  void migrateChunk(long group, long chunk);

  /** Migrates the pack in which a file has a slice, if there is one. */
  void migrateSlice(long inode);

  /** Replaces a chunk with its longer version. Returns how many of its bytes the file had. */
  long extendChunk(long inode, int index, ChunkRow row);

  /** Replaces the row of a chunk that has not been migrated. */
  void replaceChunk(long inode, int index, ChunkRow old, ChunkRow row);

  /** At level 1, drops or shortens the chunks and the slice past a new end of the file. */
  void resize(Attr file, long size);

  /** At level 1, releases the content of a file or pack that is being deleted. */
  void deleteContent(Attr file);
}
