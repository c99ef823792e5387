package dev.ashlar.volume.previous;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.migration.OldAttributes;
import java.util.Optional;

/**
 * Reads and writes the attributes of a log that 0.7.0 uses in place of a row. Names lack their
 * common prefix.
 */
public record LogAttributes(AshlarFileSystem fs, long inode) {
  static final String WRITER = "writer";

  /** Changes with every forced detach. */
  static final String DETACHED = "detached";

  /** Set by a gateway that waits for its turn to write. */
  static final String WANTED = "wanted";

  Optional<String> get(String name) throws AshlarException {
    return new OldAttributes(fs, inode).get(name);
  }

  void set(String name, Object value) throws AshlarException {
    fs.setxattr(
        inode, VolumeFiles.ATTRIBUTE_PREFIX + name, value.toString().getBytes(UTF_8), false, false);
  }

  void remove(String name) throws AshlarException {
    Calls.attempt(
        () -> fs.removexattr(inode, VolumeFiles.ATTRIBUTE_PREFIX + name),
        ErrorCode.NO_ATTRIBUTE,
        ErrorCode.NOT_FOUND);
  }

  /** The token of the latest writer; an empty one if there was none. */
  WriterToken writerToken() throws AshlarException {
    return WriterToken.parse(get(WRITER).orElse(""));
  }

  /** Ends the lease. Returns false if the log no longer has the holder's token. */
  boolean tryBreakLease(WriterToken holder) throws AshlarException {
    return Calls.attempt(
        () ->
            fs.internal()
                .breakLease(inode, VolumeFiles.WRITER_ATTRIBUTE, holder.toString().getBytes(UTF_8)),
        ErrorCode.CONFLICT);
  }

  /** Describes the process that holds the lease, unless it is the background cleaner. */
  public Optional<String> writer() throws AshlarException {
    Optional<String> host = fs.leaseHolder(inode);
    WriterToken token = host.isEmpty() ? null : writerToken();
    return token == null || token.isCleaner()
        ? Optional.empty()
        : host.map(
            name -> (token.process().isEmpty() ? "a client" : token.process()) + " on " + name);
  }

  /** Stores what has changed in the settings. */
  public void configure(VolumeRow.Settings old, VolumeRow.Settings next) throws AshlarException {
    if (next.sharedWriting()) {
      throw Catalog.needsUpgrade("Shared writing");
    }
    if (next.requestedBytes() != old.requestedBytes()) {
      set(OldAttributes.GROW_TO, next.requestedBytes());
    }
    if (next.manager().isEmpty()) {
      remove(OldAttributes.MANAGER);
    } else if (!next.manager().equals(old.manager())) {
      fs.setxattr(
          inode,
          VolumeFiles.ATTRIBUTE_PREFIX + OldAttributes.MANAGER,
          next.manager().getBytes(UTF_8),
          old.manager().isEmpty(),
          false);
    }
  }

  static String newToken(World world) {
    return Long.toHexString(world.secure().nextLong());
  }
}
