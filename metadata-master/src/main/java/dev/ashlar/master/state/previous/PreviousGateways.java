package dev.ashlar.master.state.previous;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.master.state.catalog.AttachmentTable;
import dev.ashlar.master.state.catalog.RowWriter;
import dev.ashlar.master.state.catalog.VolumeTable;
import dev.ashlar.master.state.file.DirectoryEntries;
import dev.ashlar.master.state.lease.LockTable;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Rows.LeaseRow;
import dev.ashlar.master.state.table.Tables.Found;
import dev.ashlar.protocol.internal.volume.ReservedNames;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.LogState;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.PosixReply;
import dev.ashlar.protocol.message.StoreFileRow;
import dev.ashlar.protocol.message.VolumeLabel;
import dev.ashlar.protocol.message.VolumeRow;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/**
 * Lets a gateway that attached a volume before its conversion go on serving it. That gateway reads
 * the store through links, holds a lock on a byte of the log, and watches attributes.
 */
public record PreviousGateways(Changes c, DirectoryEntries names) {
  private static final String GROW_TO = VolumeFiles.ATTRIBUTE_PREFIX + "grow-to";

  /** Whether a gateway has a client of a file. */
  public boolean isServed(long inode) {
    return c.lease(inode) != null || !c.keys(Table.LOCKS.key(inode), 1).isEmpty();
  }

  private boolean applies(VolumeRow volume) {
    return new VolumeTable(c).use(volume.id()).previousRelease();
  }

  public Optional<String> obstacle(VolumeRow volume, boolean alone, boolean movable) {
    byte[] token = c.bytes(Inodes.xattrKey(volume.log(), VolumeFiles.WRITER_ATTRIBUTE));
    if (!applies(volume)
        || (movable
            && token != null
            && new String(token, UTF_8).matches("[^ :]*[.]movable[ :].*"))) {
      return Optional.empty();
    }
    LeaseRow lease = c.lease(volume.log());
    if (lease != null
        && lease.epoch() != new VolumeTable(c).use(volume.id()).lease().epoch()
        && !VolumeFiles.isCleaner(token)) {
      return Optional.of(new AttachmentTable(c).hostOf(lease.epoch()));
    }
    return alone
        ? lockHolder(volume, VolumeFiles.CLIENT_LOCKS_START, Long.MAX_VALUE)
        : mapping(volume, movable);
  }

  /** The host of a mapping that may write, although it has not done so yet. */
  private Optional<String> mapping(VolumeRow volume, boolean movable) {
    String prefix = VolumeFiles.CLIENTS_ATTRIBUTE_PREFIX;
    for (byte[] key : c.keys(Inodes.xattrKey(volume.log(), prefix), Changes.ENTRY_BUDGET)) {
      String digits = Keys.name(key, 1).substring(prefix.length());
      String entry = new String(Objects.requireNonNull(c.bytes(key)), UTF_8);
      if (digits.matches("[4-6]\\p{XDigit}{15}") // from CLIENT_LOCKS_START on
          && VolumeFiles.isMappingGateway(entry)
          && !(movable && entry.contains(" (movable)"))) {
        long locked = Long.parseLong(digits, 16);
        Optional<String> host = lockHolder(volume, locked, locked + 1);
        if (host.isPresent()) {
          return host;
        }
      }
    }
    return Optional.empty();
  }

  private Optional<String> lockHolder(VolumeRow volume, long start, long end) {
    List<PosixCommand.LockRange> range = List.of(new PosixCommand.LockRange(start, end, true));
    return Optional.ofNullable(
            LockTable.conflict(c, 0, new PosixCommand.LockKey(volume.log(), false, 0), range))
        .map(PosixReply.Blocked::host);
  }

  /** Repeats the announced base, the pressure and the requested size in the attributes. */
  public void inform(VolumeRow volume) {
    if (applies(volume)) {
      LogState content = volume.content();
      @SuppressWarnings("EnumOrdinal") // it is that release's format
      String notice =
          "%x %x %x %x %x %x"
              .formatted(
                  content.newest().store(),
                  content.newest().epoch(),
                  content.newest().floor(),
                  content.base().epoch(),
                  content.volumeBytes(),
                  new VolumeTable(c).use(volume.id()).pressure().ordinal());
      c.put(Inodes.xattrKey(volume.log(), ReservedNames.BASE_ATTRIBUTE), notice.getBytes(UTF_8));
      c.put(
          Inodes.xattrKey(volume.log(), GROW_TO),
          Long.toString(volume.settings().requestedBytes()).getBytes(UTF_8));
    }
  }

  /** Links a new lane or index under the volume's name. */
  public void link(VolumeRow volume, StoreFileRow file) {
    String name =
        ReservedNames.of(
            volume.name(),
            "%s-%x-%x"
                .formatted(
                    file.kind() == StoreFileRow.Kind.INDEX ? "index" : "data",
                    file.store(),
                    file.number()));
    long directory = new VolumeTable(c).directory();
    if (applies(volume) && c.entry(directory, name) == null) {
      names.add(directory, name, file.inode());
    }
  }

  /** Removes the links and the attributes of a volume, which fences such a gateway. */
  public void retire(VolumeRow volume) {
    if (!applies(volume)) {
      return;
    }
    VolumeTable volumes = new VolumeTable(c);
    long directory = volumes.directory();
    byte[] links = Table.ENTRIES.key(directory, ReservedNames.of(volume.name(), ""));
    for (Found<EntryRow> link : c.page(EntryRow.class, links, links, LogState.MAX_LANES)) {
      // A link to a file without a row may be the last one of another store.
      if (volumes.file(link.row().inode()) != null) {
        names.remove(directory, Keys.name(link.key(), 1), link.row());
      }
    }
    dropAttributes(volume.log());
    new RowWriter(c).put(volume, volumes.use(volume.id()).withPreviousRelease(false));
  }

  /** Removes the attributes of a file that its row replaces. */
  public void dropAttributes(long inode) {
    c.keys(Inodes.xattrKey(inode, VolumeFiles.ATTRIBUTE_PREFIX), Changes.ENTRY_BUDGET).stream()
        .filter(key -> !Keys.name(key, 1).equals(VolumeLabel.ATTRIBUTE))
        .forEach(c::delete);
  }
}
