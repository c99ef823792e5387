package dev.ashlar.volume.internal.files;

import static dev.ashlar.volume.log.Blocks.BLOCK_BYTES;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.DataRange;
import dev.ashlar.client.FileReader;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.volume.internal.base.BaseImage;
import dev.ashlar.volume.internal.base.BaseSource;
import dev.ashlar.volume.internal.base.LogBase;
import dev.ashlar.volume.log.Blocks;
import dev.ashlar.volume.log.Footer;
import dev.ashlar.volume.log.LogSource;
import dev.ashlar.volume.log.RangeSet;
import java.nio.ByteBuffer;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/** One committed version of a log, which stays readable whatever happens to the file. */
public final class PinnedLog implements LogSource, BaseSource, AutoCloseable {
  private static final int RANGES_PER_REQUEST = 1_000;

  private static final BaseSource NO_BASES =
      (_, _) -> {
        throw new IllegalStateException("The log was opened without its store");
      };

  private final AshlarFileSystem fs;
  private final FileReader reader;
  private final KnownLosses losses;
  private final BaseSource bases;
  private volatile boolean damaged;

  /** Opens a file whose base, if it has one, is not needed. */
  public PinnedLog(AshlarFileSystem fs, World world, long inode) throws AshlarException {
    this(fs, world, inode, NO_BASES);
  }

  /** Opens a file of a store, and shares the failed chunks with its other versions. */
  PinnedLog(AshlarFileSystem fs, World world, long inode, FailedChunks failed)
      throws AshlarException {
    this(fs, world, inode, NO_BASES, failed.of(inode));
  }

  /** Takes over the bases. */
  public PinnedLog(AshlarFileSystem fs, World world, long inode, BaseSource bases)
      throws AshlarException {
    this(fs, world, inode, bases, new HashSet<>());
  }

  private PinnedLog(
      AshlarFileSystem fs, World world, long inode, BaseSource bases, Set<Long> failedChunks)
      throws AshlarException {
    this.fs = fs;
    reader = fs.reader(inode);
    losses = new KnownLosses(fs, world, reader.attr(), failedChunks);
    damaged = !failedChunks.isEmpty();
    this.bases = bases;
  }

  @Override
  public BaseImage open(LogBase base, Resources resources) throws AshlarException {
    return bases.open(base, resources);
  }

  @Override
  public Optional<RecordedBase> recordedBase() throws AshlarException {
    return BaseNotice.readState(fs, reader.attr().inode(), size())
        .map(notice -> new RecordedBase(notice.base(), notice.volumeBytes()));
  }

  public FileReader reader() {
    return reader;
  }

  /** Marks the log as damaged if its last {@link Footer} is lost, so that reads fail fast. */
  public void checkEnd() throws AshlarException {
    if (size() > 0 && losses.overlap(size() - 1, size())) {
      damaged = true;
    }
  }

  /** Records a lost chunk, so that its first read fails at once instead of after seconds. */
  public void noteLost(long chunk) {
    damaged = true;
    losses.noteLost(chunk);
  }

  @Override
  public long size() {
    return reader.size();
  }

  @Override
  public void read(long offset, ByteBuffer target) throws AshlarException {
    long end = offset + target.remaining();
    if (damaged && losses.overlap(offset, end)) {
      throw new AshlarException(ErrorCode.DATA_LOST, "A part of the volume's log is lost");
    }
    try {
      reader.read(new long[] {offset}, new ByteBuffer[] {target}); // this form does not read ahead
    } catch (AshlarException e) {
      if (e.code() == ErrorCode.DATA_LOST) {
        damaged = true;
        losses.noteFailure(offset, end);
      }
      throw e;
    }
    if (target.hasRemaining()) {
      throw Blocks.corrupt("data", offset / BLOCK_BYTES);
    }
  }

  /** Once a loss is known, ranges are read one by one, to learn which are affected. */
  @Override
  public void read(long[] offsets, ByteBuffer[] targets) throws AshlarException {
    try {
      if (!damaged) {
        reader.read(offsets, targets);
      }
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.DATA_LOST) {
        throw e;
      }
      damaged = true;
      if (offsets.length == 1) {
        losses.noteFailure(offsets[0], offsets[0] + targets[0].remaining());
        throw e;
      }
    }
    for (int i = 0; i < offsets.length; i++) {
      if (targets[i].hasRemaining()) {
        read(offsets[i], targets[i]);
      }
    }
  }

  @Override
  public int alignedLength(long offset, int maxLength) throws AshlarException {
    return reader.alignedLength(offset, maxLength);
  }

  @Override
  public List<RangeSet.Range> storedRanges() throws AshlarException {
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
