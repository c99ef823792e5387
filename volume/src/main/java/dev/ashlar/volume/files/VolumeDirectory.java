package dev.ashlar.volume.files;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.World;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.errors.Invariant;
import dev.ashlar.protocol.internal.volume.ReservedNames;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ExtentCommand.UnlinkStoreFiles;
import dev.ashlar.protocol.message.MasterReply;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;

/** The directory of the volumes, or that directory in a snapshot. */
public record VolumeDirectory(AshlarFileSystem fs, World world, long inode) {
  private static final int PAGE_ENTRIES = 200;

  /** An entry for a file of a store. */
  public record Link(StoreName name, Attr file) {
    public static Optional<Link> of(MasterReply.Entry entry) {
      return StoreName.parse(entry.name())
          .filter(_ -> entry.attr().nodeType() == NodeType.FILE)
          .map(name -> new Link(name, entry.attr()));
    }
  }

  /** The entries whose names continue {@code prefix}, in order. */
  public List<MasterReply.Entry> entries(String prefix) throws AshlarException {
    List<MasterReply.Entry> found = new ArrayList<>();
    for (boolean more = true; more; ) {
      MasterReply.Entries page =
          fs.internal()
              .readdirCommitted(
                  inode, found.isEmpty() ? prefix : found.getLast().name(), PAGE_ENTRIES);
      for (MasterReply.Entry entry : page.entries()) {
        if (!entry.name().startsWith(prefix)) {
          return found;
        }
        found.add(entry);
      }
      more = page.more();
    }
    return found;
  }

  /** The files of all stores under a volume's name. */
  public List<Link> links(String volume) throws AshlarException {
    return entries(ReservedNames.of(volume, "")).stream()
        .flatMap(entry -> Link.of(entry).stream())
        .toList();
  }

  /** The index and the lanes of one store under a volume's name. */
  public List<Link> links(String volume, long store) throws AshlarException {
    return links(volume).stream()
        .filter(link -> link.name.store() == store && link.name.isLinked())
        .toList();
  }

  /** A text that changes whenever the job writes to a store of a volume. */
  public String progress(String volume) throws AshlarException {
    return links(volume).stream()
        .map(link -> link.file.inode() + " " + link.file.version())
        .collect(Collectors.joining(" "));
  }

  /** A number that grows whenever an entry is added, removed or renamed. */
  public long version() throws AshlarException {
    return fs.getattr(inode).version();
  }

  /**
   * Removes a frozen log or a stub unless it is gone. That needs no condition, because no other
   * file ever gets its name, and no volume's data depends on it.
   */
  public void unlink(StoreName name) throws AshlarException {
    Invariant.check(!name.isLinked(), () -> name + " is to be removed without a condition");
    Calls.attempt(() -> fs.unlink(inode, name.toString()), ErrorCode.NOT_FOUND);
  }

  /**
   * Removes entries in order, for as long as nobody else changes the directory.
   *
   * @param version the {@link #version} from before the listing that showed them to be unneeded
   * @return how many were removed
   */
  public int unlinkIfUnchanged(long version, List<StoreName> names) throws AshlarException {
    long expected = version;
    for (int done = 0; done < names.size(); done += UnlinkStoreFiles.MAX_NAMES) {
      List<String> next =
          names.stream()
              .skip(done)
              .limit(UnlinkStoreFiles.MAX_NAMES)
              .map(StoreName::toString)
              .toList();
      try {
        expected =
            fs.internal()
                .commandChannel()
                .submit(new UnlinkStoreFiles(inode, expected, next), MasterReply.AttrReply.class)
                .attr()
                .version();
      } catch (AshlarException e) {
        if (e.code() != ErrorCode.CONFLICT) {
          throw e;
        }
        return done;
      }
    }
    return names.size();
  }
}
