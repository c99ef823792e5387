package dev.ashlar.volume.files;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.DataRange;
import dev.ashlar.client.FileReader;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.damage.LostBytes;
import dev.ashlar.volume.log.BaseImage;
import dev.ashlar.volume.log.BaseSource;
import dev.ashlar.volume.log.Blocks;
import dev.ashlar.volume.log.LogBase;
import dev.ashlar.volume.log.LogSource;
import dev.ashlar.volume.log.RangeSet;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** One committed version of a log, which stays readable whatever happens to the file. */
public final class PinnedLog implements LogSource, BaseSource, AutoCloseable {
  private static final int RANGES_PER_REQUEST = 1_000;

  private static final BaseSource NO_BASES =
      (_, _) -> {
        throw new IllegalStateException("The log was opened without its store");
      };

  private final FileReader reader;
  private final KnownLosses losses;
  private final BaseSource bases;

  // Both are set before the log is published.
  private @Nullable StoreAccess access;
  private @Nullable LogSource empty;

  /** Opens a file as it is: a lane, an index, or a log whose base is not needed. */
  public PinnedLog(AshlarFileSystem fs, World world, long inode) throws AshlarException {
    this(fs, world, inode, NO_BASES);
  }

  /** The same with bases, which it takes over. */
  public PinnedLog(AshlarFileSystem fs, World world, long inode, BaseSource bases)
      throws AshlarException {

    reader = fs.reader(inode);
    losses = new KnownLosses(fs, world, reader.attr());
    this.bases = bases;
  }

  /** Opens the log of a volume or a snapshot. */
  static PinnedLog open(StoreAccess access, BaseSource bases) throws AshlarException {
    VolumeDirectory directory = access.directory();
    PinnedLog log = new PinnedLog(directory.fs(), directory.world(), access.log(), bases);
    try {
      log.access = access;
      log.empty = log.reader.size() == 0 ? EmptyLog.of(access) : null;
      return log;
    } catch (AshlarException | RuntimeException e) {
      log.close();
      throw e;
    }
  }

  @Override
  public BaseImage open(LogBase base, Resources resources) throws AshlarException {
    return bases.open(base, resources);
  }

  @Override
  public Optional<RecordedBase> recordedBase() throws AshlarException {
    return access == null ? Optional.empty() : access.recordedBase(size());
  }

  public FileReader reader() {
    return reader;
  }

  @Override
  public long size() {
    return empty == null ? reader.size() : empty.size();
  }

  @Override
  public void read(long offset, ByteBuffer target) throws AshlarException {
    read(new long[] {offset}, new ByteBuffer[] {target}); // this form does not read ahead
  }

  @Override
  public void read(long[] offsets, ByteBuffer[] targets) throws AshlarException {
    if (empty != null) {
      empty.read(offsets, targets);
      return;
    }
    for (int i = 0; i < offsets.length; i++) {
      if (losses.overlap(offsets[i], offsets[i] + targets[i].remaining())) {
        throw new AshlarException(ErrorCode.DATA_LOST, "A part of the volume's log is lost");
      }
    }
    try {
      reader.read(offsets, targets);
    } catch (AshlarException e) {
      LostBytes found = LostBytes.of(e);
      if (found != null) {
        losses.add(found);
      }
      throw e;
    }
    for (int i = 0; i < offsets.length; i++) {
      if (targets[i].hasRemaining()) {
        throw Blocks.corrupt("data", offsets[i] / BLOCK_BYTES);
      }
    }
  }

  @Override
  public int alignedLength(long offset, int maxLength) throws AshlarException {
    return empty != null ? maxLength : reader.alignedLength(offset, maxLength);
  }

  @Override
  public List<RangeSet.Range> storedRanges() throws AshlarException {
    if (empty != null) {
      return empty.storedRanges();
    }
    RangeSet stored = new RangeSet();
    for (long at = 0; at < size(); ) {
      List<DataRange> page = reader.dataRanges(at, size() - at, RANGES_PER_REQUEST);
      page.forEach(range -> stored.add(range.offset(), range.end()));
      at = page.size() < RANGES_PER_REQUEST ? size() : page.getLast().end();
    }
    return stored.ranges();
  }

  @Override
  public void close() {
    bases.release();
    reader.close();
  }
}
