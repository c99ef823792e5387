package dev.ashlar.client.transfer;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.ObjectVersions;
import dev.ashlar.client.OpenMode;
import dev.ashlar.client.StageOptions;
import dev.ashlar.client.diff.ChangedRanges;
import dev.ashlar.client.diff.TreeDifferences;
import dev.ashlar.protocol.Acl;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.CommitFiles;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Writes the content of one new or changed file. Small content is collected until {@link #finish},
 * which may run on another thread. Larger content is written at once and committed now and then, so
 * that the size of a new file tells an interrupted transfer where to resume.
 */
final class FileEditor {
  /** Files up to this size are read ahead, and are written in the background. */
  static final int SMALL_BYTES = 256 << 10;

  private static final long COMMIT_BYTES = 128L << 20;
  private static final int MAX_COLLECTED = 64;

  /** Well within the limit of one atomic commit. */
  private static final int COMMIT_RANGES = 16_384;

  private final AshlarFileSystem fs;
  private final long parent;
  private final String name;
  private final Change.Metadata metadata;
  private final String policy;
  private final long delivered;
  private final List<Change> collected = new ArrayList<>();
  private @Nullable Attr file;
  private @Nullable FileHandle handle;
  private @Nullable Attr cloneSource;
  private @Nullable Attr cloneBase;
  private long end;
  private long pendingBytes;
  private int pendingRanges;

  /**
   * @param file null to create it under this name
   * @param delivered the offset below which the content is complete; the largest for all of it
   */
  FileEditor(
      AshlarFileSystem fs,
      long parent,
      String name,
      @Nullable Attr file,
      Change.Metadata metadata,
      String policy,
      long delivered) {
    this.fs = fs;
    this.parent = parent;
    this.name = name;
    this.file = file;
    this.metadata = metadata;
    this.policy = policy;
    this.delivered = delivered;
  }

  long delivered() {
    return Math.min(delivered, metadata.size());
  }

  /** Takes a range of another file, whose inode replaces the reference of the record. */
  void addClone(Change.Clone range, long source) throws AshlarException {
    add(
        new Change.Clone(range.offset(), range.length(), "", source, range.sourceOffset()),
        range.offset(),
        range.length());
  }

  /** Takes a {@link Change.Data} or a {@link Change.Hole}. */
  void add(Change range, long offset, long length) throws AshlarException {
    if (offset < end || length > metadata.size() - offset) {
      throw Change.invalid("a range of a file is out of order or beyond its end");
    }
    end = offset + length;
    if (end <= delivered) {
      return;
    }
    collected.add(range);
    pendingBytes += range instanceof Change.Data ? length : 0;
    pendingRanges++;
    if (handle != null || pendingBytes > SMALL_BYTES || collected.size() > MAX_COLLECTED) {
      writeCollected();
    }
    if (pendingBytes >= COMMIT_BYTES || pendingRanges >= COMMIT_RANGES) {
      file = fs.fsync(open());
      pendingBytes = 0;
      pendingRanges = 0;
    }
  }

  /**
   * Takes the content from a file of the same cluster, where it differs from that of {@code
   * before}.
   */
  void cloneFrom(@Nullable Attr before, Attr source) {
    if (delivered == 0 && (before == null || !TreeDifferences.isSameVersion(before, source))) {
      cloneBase = before;
      cloneSource = source;
    }
  }

  /** Whether {@link #finish} needs little memory. */
  boolean isSmall() {
    return handle == null;
  }

  private FileHandle open() throws AshlarException {
    if (handle == null) {
      handle =
          file == null
              ? fs.create(parent, name, MetadataWriter.initialMode(metadata), true, policy)
              : fs.open(file.inode(), OpenMode.WRITE);
    }
    return handle;
  }

  private void writeCollected() throws AshlarException {
    for (Change range : collected) {
      if (range instanceof Change.Data data) {
        var _ = fs.write(open(), data.offset(), ByteBuffer.wrap(data.bytes()));
      } else if (range instanceof Change.Hole hole) {
        fs.punchHole(open(), hole.offset(), hole.length());
      } else if (range instanceof Change.Clone clone) {
        var _ =
            fs.cloneRange(
                clone.link(), clone.sourceOffset(), open(), clone.offset(), clone.length());
      }
    }
    collected.clear();
  }

  private StageOptions options() {
    return new StageOptions(
        MetadataWriter.initialMode(metadata),
        policy,
        false,
        metadata.size(),
        metadata.modifiedNs());
  }

  /**
   * Like {@link #finish}, but the file appears as a complete version of its bucket. Returns null,
   * and does nothing, unless the file is a new clone.
   */
  @Nullable Attr finishVersion(ObjectVersions.Preparation attributes) throws AshlarException {
    return file == null && cloneSource != null
        ? fs.objects("/")
            .versions()
            .cloneRestored(cloneSource.inode(), parent, name, options(), access(), attributes)
        : null;
  }

  private Acl access() {
    for (CommitFiles.Xattr xattr : metadata.xattrs()) {
      Acl acl = xattr.name().equals(Acl.ACCESS) ? Acl.parse(xattr.value()) : null;
      if (acl != null) {
        return acl.withMode(options().mode());
      }
    }
    return Acl.of(options().mode());
  }

  /** Makes the content durable, and returns the file's attributes. */
  Attr finish() throws AshlarException {
    StageOptions options = options();
    if (file == null && cloneSource != null) {
      return fs.cloneFile(cloneSource.inode(), parent, name, options);
    }
    if (file == null && handle == null && pendingBytes == metadata.size()) {
      try (FileWriter writer = fs.stage(parent, name, options)) {
        for (Change range : collected) {
          var _ = writer.write(ByteBuffer.wrap(((Change.Data) range).bytes()));
        }
        return writer.commit();
      }
    }
    if (file != null
        && handle == null
        && collected.isEmpty()
        && cloneSource == null
        && file.size() == metadata.size()) {
      return file;
    }
    try {
      writeCollected();
      if (cloneSource != null) {
        cloneChanges(
            new ChangedRanges(fs, Objects.requireNonNull(cloneBase), cloneSource), cloneSource);
      }
      Attr written =
          open().size() == metadata.size()
              ? fs.fsync(open())
              : fs.truncate(open(), metadata.size());
      fs.release(open());
      return written;
    } finally {
      abort();
    }
  }

  /**
   * Each clone covers several changes and the equal ranges between them, to need fewer commands.
   */
  private void cloneChanges(ChangedRanges changes, Attr source) throws AshlarException {
    for (ChangedRanges.Range first = changes.next(); first != null; first = changes.next()) {
      ChangedRanges.Range last = first;
      for (int ranges = 1; ranges < MAX_COLLECTED; ranges++) {
        last = Objects.requireNonNullElse(changes.next(), last);
      }
      var _ =
          fs.cloneRange(
              source.inode(), first.offset(), open(), first.offset(), last.end() - first.offset());
    }
  }

  /** Drops what is not committed. */
  void abort() {
    if (handle != null) {
      fs.abort(handle);
    }
  }
}
