package dev.ashlar.volume.hosting;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.names.ClusterDirectories;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;

/**
 * The attachments of one volume to Kubernetes nodes. An exclusive one is a symbolic link to its
 * node's name. The others are links in a directory that has the same name instead, so the masters
 * never admit both kinds.
 */
public record Attachments(AshlarFileSystem fs, VolumeService volumes, VolumeRef volume) {
  private static final String TABLE = ClusterDirectories.CSI + "/attachments";
  private static final int PAGE = 100;
  private static final Duration RACE_TIMEOUT = Duration.ofSeconds(10);
  private static final Set<ErrorCode> RACES =
      Set.of(
          ErrorCode.EXISTS,
          ErrorCode.CONFLICT,
          ErrorCode.NOT_FOUND,
          ErrorCode.NOT_EMPTY,
          ErrorCode.NOT_DIRECTORY);

  /** What a node may do. The names of all but the first are stored. */
  public enum Access {
    EXCLUSIVE,
    READ,
    WRITE,
    MOVABLE
  }

  /** The right of one node, and the link that records it. */
  public record Attachment(String node, Access access, long directory, String name, long inode) {}

  private String key() {
    return "block:" + volume;
  }

  private static String keyOf(String node) {
    return UUID.nameUUIDFromBytes(node.getBytes(UTF_8)).toString();
  }

  /** The path of the link of an attachment that is not exclusive. */
  public String sharedPath(String node) {
    return TABLE + "/" + key() + "/" + keyOf(node);
  }

  /** Up to {@value #PAGE} attachments. */
  public List<Attachment> some() throws AshlarException {
    return read(directory ->
        fs.readdir(directory, "", PAGE).entries().stream().map(MasterReply.Entry::name).toList());
  }

  public Optional<Attachment> of(String node) throws AshlarException {
    return read(_ -> List.of(keyOf(node))).stream()
        .filter(found -> found.node.equals(node))
        .findAny();
  }

  @FunctionalInterface
  private interface Selection {
    List<String> names(long directory) throws AshlarException;
  }

  /** Reads the exclusive attachment, or those of the others that are selected. */
  private List<Attachment> read(Selection selection) throws AshlarException {
    List<Attachment> found = new ArrayList<>();
    Calls.Action<AshlarException> reading =
        () -> {
          long table = fs.resolve(TABLE).attr().inode();
          Attr entry = fs.lookup(table, key());
          if (!entry.isDirectory()) {
            found.add(
                new Attachment(
                    fs.readlink(entry.inode()), Access.EXCLUSIVE, table, key(), entry.inode()));
            return;
          }
          for (String name : selection.names(entry.inode())) {
            Calls.attempt(() -> found.add(shared(entry.inode(), name)), ErrorCode.NOT_FOUND);
          }
        };
    Calls.attempt(reading, ErrorCode.NOT_FOUND);
    return found;
  }

  private Attachment shared(long directory, String name) throws AshlarException {
    long inode = fs.lookup(directory, name).inode();
    String[] fields = fs.readlink(inode).split(" ", 2);
    return new Attachment(fields[1], Access.valueOf(fields[0]), directory, name, inode);
  }

  /** Returns the node's attachment, which may be an earlier one, or else one that keeps it out. */
  public Attachment attach(String node, Access access) throws AshlarException {
    return retry().call(() -> tryAttach(node, access));
  }

  private static Retry retry() {
    return new Retry(RealWorld.INSTANCE, RACE_TIMEOUT, e -> RACES.contains(e.code()));
  }

  private Attachment tryAttach(String node, Access access) throws AshlarException {
    Optional<Attachment> present = of(node);
    if (present.isEmpty()) {
      present =
          some().stream()
              .filter(other -> access == Access.EXCLUSIVE || other.access == Access.EXCLUSIVE)
              .findAny();
    }
    if (present.isPresent()) {
      return present.get();
    }
    long table = fs.mkdirs(TABLE, 0755).inode();
    if (access == Access.EXCLUSIVE) {
      removeEmptyDirectory();
      return new Attachment(node, access, table, key(), fs.symlink(table, key(), node).inode());
    }
    Calls.attempt(() -> fs.mkdir(table, key(), 0755), ErrorCode.EXISTS);
    long directory = fs.lookup(table, key()).inode();
    long inode = fs.symlink(directory, keyOf(node), access + " " + node).inode();
    return new Attachment(node, access, directory, keyOf(node), inode);
  }

  /**
   * Ends an attachment, unless it has ended already. An exclusive node is always fenced, because a
   * partitioned one looks like one that has let go. The gateway of any other watches its link.
   */
  public void detach(Attachment attachment) throws AshlarException {
    retry().run(() -> tryDetach(attachment));
    removeEmptyDirectory();
  }

  /**
   * Fails with NOT_FOUND or CONFLICT if the link is removed or the volume's log is replaced
   * meanwhile.
   */
  private void tryDetach(Attachment attachment) throws AshlarException {
    if (!of(attachment.node).equals(Optional.of(attachment))) {
      return;
    }
    Long log = Calls.orNull(() -> volumes.identity(volume), ErrorCode.NOT_FOUND);
    Command.Unlink link = new Command.Unlink(attachment.directory, attachment.name);
    if (log != null) {
      volumes
          .fences()
          .revoke(volume, log, link, attachment.inode, attachment.access == Access.EXCLUSIVE);
    } else {
      fs.guard()
          .named(link.parent(), link.name(), attachment.inode)
          .run(() -> fs.unlink(link.parent(), link.name()));
    }
  }

  /** Ends the present attachments. Those that are made meanwhile stay. */
  public void detachAll() throws AshlarException {
    for (Attachment attachment : all()) {
      detach(attachment);
    }
  }

  /**
   * Fences the volume's writer, and ends its present attachments. Fails, and ends none, if another
   * volume has taken the name meanwhile.
   *
   * @return the clients that were fenced
   */
  public List<String> detachByForce() throws AshlarException {
    long identity = volumes.identity(volume);
    // Limited credentials cannot see the attachments.
    List<Attachment> present = Calls.orElse(this::all, List.of(), ErrorCode.PERMISSION);
    List<String> fenced = volumes.fences().detach(volume, identity);
    for (Attachment attachment : present) {
      Calls.attempt(() -> detach(attachment), ErrorCode.PERMISSION);
    }
    return fenced;
  }

  private List<Attachment> all() throws AshlarException {
    return read(directory -> {
      List<String> names = new ArrayList<>();
      MasterReply.Entries page;
      do {
        page = fs.readdir(directory, names.isEmpty() ? "" : names.getLast(), PAGE);
        page.entries().forEach(entry -> names.add(entry.name()));
      } while (page.more());
      return names;
    });
  }

  private void removeEmptyDirectory() throws AshlarException {
    Calls.attempt(
        () -> fs.rmdir(fs.resolve(TABLE).attr().inode(), key()),
        ErrorCode.NOT_FOUND,
        ErrorCode.NOT_EMPTY,
        ErrorCode.NOT_DIRECTORY);
  }
}
