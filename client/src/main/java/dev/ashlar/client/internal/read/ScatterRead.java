package dev.ashlar.client.internal.read;

import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.protocol.AshlarException;
import java.nio.ByteBuffer;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;

/** Fetches several ranges of a file as one stream, so that their requests are sent together. */
public final class ScatterRead implements ExtentSource {
  private record Part(ExtentSource source, long offset, ByteBuffer target, long start, long end) {}

  /** By their offset in the stream. */
  private final NavigableMap<Long, Part> parts = new TreeMap<>();

  private long length;

  /** Adds a range that fills the remaining bytes of {@code target}. */
  public void add(ExtentSource source, long offset, ByteBuffer target) {
    if (target.hasRemaining()) {
      parts.put(length, new Part(source, offset, target, length, length + target.remaining()));
      length += target.remaining();
    }
  }

  /** Fills all targets. {@code name} is the file's, for messages. */
  public void run(ClientServices services, String name) throws AshlarException {
    if (length > 0) {
      try (ContentStream stream = new ContentStream(services, this, name, 0, length, length)) {
        for (Part part : parts.values()) {
          stream.copyTo(part.target, part.target.remaining());
        }
      }
    }
  }

  @Override
  public Extent at(long offset) throws AshlarException {
    Part part = partAt(offset);
    return inStream(part, offset, part.source.at(fileOffset(part, offset)));
  }

  @Override
  public Extent refresh(long offset) throws AshlarException {
    Part part = partAt(offset);
    return inStream(part, offset, part.source.refresh(fileOffset(part, offset)));
  }

  @Override
  public void refreshSoon(long offset) {
    partAt(offset).source.refreshSoon(fileOffset(offset));
  }

  @Override
  public long fileOffset(long offset) {
    return fileOffset(partAt(offset), offset);
  }

  private static long fileOffset(Part part, long offset) {
    return part.offset + offset - part.start;
  }

  private static Extent inStream(Part part, long offset, Extent extent) {
    return extent.clip(fileOffset(part, offset), fileOffset(part, part.end)).movedTo(offset);
  }

  private Part partAt(long offset) {
    return Objects.requireNonNull(parts.floorEntry(offset)).getValue();
  }
}
