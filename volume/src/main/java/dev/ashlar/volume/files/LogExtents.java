package dev.ashlar.volume.files;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentRequest;
import java.util.function.BiConsumer;

/** Lists the chunks that hold a log. */
public final class LogExtents {
  private static final int PAGE_EXTENTS = 1_000;

  private LogExtents() {}

  /** Visits the extents of a byte range, in a version that the caller has pinned. */
  public static void forEach(
      AshlarFileSystem fs,
      Attr file,
      long from,
      long to,
      BiConsumer<ExtentReply.Extent, ExtentReply.Chunk> visitor)
      throws AshlarException {
    forEach(fs, new Inode(file.inode()), file.version(), from, Math.min(to, file.size()), visitor);
  }

  /** The same for the present version. */
  public static void forEach(
      AshlarFileSystem fs,
      Inode file,
      long from,
      long to,
      BiConsumer<ExtentReply.Extent, ExtentReply.Chunk> visitor)
      throws AshlarException {
    forEach(fs, file, ExtentCommand.LATEST, from, to, visitor);
  }

  private static void forEach(
      AshlarFileSystem fs,
      Inode file,
      long version,
      long from,
      long end,
      BiConsumer<ExtentReply.Extent, ExtentReply.Chunk> visitor)
      throws AshlarException {
    for (long at = from; at < end; ) {
      ExtentReply.Extents page =
          fs.internal()
              .extents(
                  new ExtentRequest.GetExtents(
                      file.number(), version, at, end - at, PAGE_EXTENTS, 0));
      page.extents().forEach(extent -> visitor.accept(extent, page.chunks().get(extent.chunk())));
      at = page.end();
    }
  }
}
