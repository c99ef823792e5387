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

  /** Opens a file whose base, if it has one, is not needed. */
  public PinnedLog(AshlarFileSystem fs, World world, long inode) throws AshlarException {
    this(fs, world, inode, NO_BASES);
  }

  /** Takes over the bases. */
  public PinnedLog(AshlarFileSystem fs, World world, long inode, BaseSource bases)
      throws AshlarException {
    this.fs = fs;
    reader = fs.reader(inode);
    losses = new KnownLosses(fs, world, reader.attr());
    this.bases = bases;
  }

  @Override
  public BaseImage open(LogBase base, Resources resources) throws AshlarException {
    return bases.open(base, resources);
  }

  @Override
  public Optional<RecordedBase> recordedBase() throws AshlarException {
    return BaseNotice.readState(fs, new Inode(reader.attr().inode()), size())
        .map(notice -> new RecordedBase(notice.base(), notice.volumeBytes()));
  }

  public FileReader reader() {
    return reader;
  }

  @Override
  public long size() {
    return reader.size();
  }

  @Override
  public void read(long offset, ByteBuffer target) throws AshlarException {
    read(new long[] {offset}, new ByteBuffer[] {target}); // this form does not read ahead
  }

  @Override
  public void read(long[] offsets, ByteBuffer[] targets) throws AshlarException {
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
