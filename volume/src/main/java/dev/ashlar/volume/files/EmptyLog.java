package dev.ashlar.volume.files;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.LogState;
import dev.ashlar.volume.engine.Volume;
import dev.ashlar.volume.engine.VolumeConfig;
import dev.ashlar.volume.log.Blocks;
import dev.ashlar.volume.log.LogBase;
import dev.ashlar.volume.log.LogFile;
import dev.ashlar.volume.log.LogSource;
import java.nio.ByteBuffer;

/** What an empty file stands for: a log without changes over the newest base of its row. */
public final class EmptyLog implements LogFile {
  private static final long MEMORY_BYTES = 1 << 20;

  private final ByteBuffer bytes = ByteBuffer.allocate((int) LogHead.STUB_BYTES).limit(0);

  private EmptyLog() {}

  /** That log in memory. */
  static LogSource of(StoreAccess access) throws AshlarException {
    EmptyLog log = new EmptyLog();
    format(log, access);
    return log;
  }

  /** Writes that log to an empty file. */
  public static void format(LogFile file, StoreAccess access) throws AshlarException {
    LogState content =
        access
            .content()
            .map(LogState::emptied)
            .filter(state -> state.volumeBytes() > 0)
            .orElseThrow(() ->
                new AshlarException(
                    ErrorCode.CORRUPT,
                    "The volume's file was deleted or emptied; return to a snapshot with 'ashlar volume rollback'"));
    var _ =
        Volume.create(
            file,
            content.volumeBytes(),
            VolumeConfig.offline(access.directory().world(), MEMORY_BYTES),
            LogBase.of(content.base()));
  }

  @Override
  public long size() {
    return bytes.limit();
  }

  @Override
  public void read(long offset, ByteBuffer target) throws AshlarException {
    if (offset + target.remaining() > size()) {
      throw Blocks.corrupt("data", offset / Blocks.BLOCK_BYTES);
    }
    target.put(bytes.slice((int) offset, target.remaining()));
  }

  @Override
  public void write(long offset, ByteBuffer source) {
    bytes
        .limit((int) offset + source.remaining())
        .slice((int) offset, source.remaining())
        .put(source);
  }

  @Override
  public void punch(long offset, long length) {}

  @Override
  public void sync() {}

  @Override
  public void useReserve(boolean allowed) {}
}
