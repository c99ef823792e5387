package dev.ashlar.master.state.level1;

import dev.ashlar.master.state.content.Commits;
import dev.ashlar.master.state.content.FileContents;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import java.util.List;

/** Stores what level-1 commands commit: as fixed-size chunks, or from level 2 as extents. */
sealed interface ContentFormat permits FixedChunkFormat, ExtentFormat {
  static ContentFormat of(Changes c, FileContents contents) {
    return c.level() < FeatureLevel.EXTENTS
        ? new FixedChunkFormat(c, contents)
        : new ExtentFormat(c, contents);
  }

  /** Puts a chunk at its index in the next version of a file. */
  void publish(Attr file, Commits.Accepted chunk);

  /** Turns an unnamed file whose lease has ended into a pack that consists of this chunk. */
  Pack beginPack(InodeRow staged, Commits.Accepted chunk);

  /** A pack that is being committed. */
  interface Pack {
    /** Gives a new file its bytes. */
    void add(Attr file, long offset, long length);

    /** Takes over slices of other packs; the pack is deleted if no file refers to it then. */
    void finish(List<Command.PackedMove> moves);
  }
}
