package dev.ashlar.master.state.volume;

import dev.ashlar.master.state.catalog.RowWriter;
import dev.ashlar.master.state.catalog.StoreTable;
import dev.ashlar.master.state.catalog.VolumeTable;
import dev.ashlar.master.state.content.Freezing;
import dev.ashlar.master.state.content.WriteAdmission;
import dev.ashlar.master.state.file.DirectoryEntries;
import dev.ashlar.master.state.file.LeaseTable;
import dev.ashlar.master.state.previous.PreviousGateways;
import dev.ashlar.master.state.protection.ReplicaGuard;
import dev.ashlar.master.state.table.Changes;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Rows.LeaseRow;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.LogState;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.StoreCommand;
import dev.ashlar.protocol.message.StoreFileRow;
import dev.ashlar.protocol.message.StoreRow;
import dev.ashlar.protocol.message.VolumeCommand;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.protocol.message.VolumeUse;
import dev.ashlar.protocol.security.IdentityRole;
import java.util.List;
import java.util.Objects;
import java.util.stream.IntStream;

/** Applies the {@link StoreCommand}s, but for those of {@link Adoption}. */
public final class StoreCommands {
  private final Changes c;
  private final DirectoryEntries names;
  private final VolumeTable volumes;
  private final StoreTable stores;
  private final RowWriter rows;
  private final PreviousGateways previous;

  public StoreCommands(Changes c, DirectoryEntries names) {
    this.c = c;
    this.names = names;
    volumes = new VolumeTable(c);
    stores = new StoreTable(c);
    rows = new RowWriter(c);
    previous = new PreviousGateways(c, names);
  }

  public Message apply(StoreCommand command) {
    if (c.lacksRole(IdentityRole.MASTER)) {
      throw new Refusal(
          ErrorCode.PERMISSION, "Changing the store of a volume needs the master role");
    }
    new ReplicaGuard(c).requireTreeChangeable(volumes.directory());
    switch (command) {
      case StoreCommand.LeaseStoreFile m -> {
        return lease(m);
      }
      case StoreCommand.AddLane m -> {
        return addLane(m);
      }
      case StoreCommand.FreezeLog m -> {
        return freeze(m);
      }
      case StoreCommand.CreateStore m ->
          create(
              volumes.require(
                  m.volume(),
                  m.log(),
                  VolumeRow.State.LIVE,
                  VolumeRow.State.DRAFT,
                  VolumeRow.State.REMOVED));
      case StoreCommand.RemoveStoreFile m -> remove(m);
      case StoreCommand.RemoveStore m -> removeStore(m.store());
      case StoreCommand.AnnounceBase m -> announce(m);
      case StoreCommand.ConfirmBase m -> confirm(m);
      case StoreCommand.SetPressure m -> setPressure(volumes.existing(m.volume()), m.pressure());
      case StoreCommand.PutGrants m -> putGrants(m);
      case StoreCommand.AdoptStore m -> new Adoption(c, names).adopt(m);
      case StoreCommand.AdoptVolume m -> new Adoption(c, names).adopt(m);
      case StoreCommand.DropSuspendedRows _ -> new Adoption(c, names).dropSuspended();
    }
    return new MasterReply.Done();
  }

  /** Returns the store. */
  private long require(StoreCommand.Authority authority) {
    StoreFileRow index =
        stores.find(authority.store()) == null
            ? null
            : stores.file(authority.store(), StoreFileRow.Kind.INDEX, 0);
    new LeaseTable(c)
        .requireHolder(index == null ? 0 : index.inode(), authority.epoch(), c.owner().client());
    return authority.store();
  }

  private long newStore(StoreRow.State state) {
    long id;
    do { // a store that came with a copy of the directory has kept its id
      id = c.counters().nextInode();
    } while (stores.find(id) != null);
    rows.put(new StoreRow(id, state));
    return id;
  }

  private StoreFileRow addFile(long store, StoreFileRow.Kind kind, long number, VolumeRow volume) {
    long inode =
        new Freezing(c, names)
            .addFile(
                VolumeFiles.nameOf(store, kind, number),
                0,
                0,
                Inodes.existing(c, volume.log()).attr().policy());
    StoreFileRow file =
        new StoreFileRow(
            inode, store, kind, number, kind == StoreFileRow.Kind.INDEX ? 0 : volume.id(), "");
    rows.put(file);
    if (kind != StoreFileRow.Kind.LOG) {
      previous.link(volume, file);
    }
    return file;
  }

  private Message describe(StoreFileRow file) {
    return new VolumeReply.StoreFiles(
        List.of(new VolumeReply.StoreFile(file, Inodes.existing(c, file.inode()).attr())));
  }

  private void create(VolumeRow volume) {
    LogState old = volume.content();
    if (old.newest().store() != 0) {
      throw VolumeTable.changed("The volume has got a store");
    }
    long store = newStore(StoreRow.State.READY);
    for (int copy = 0; copy < StoreFileRow.INDEX_COPIES; copy++) {
      var _ = addFile(store, StoreFileRow.Kind.INDEX, copy, volume);
    }
    putContent(
        volume.log(),
        new LogState(
            old.base(),
            new LogState.Base(store, 0, 0),
            false,
            old.volumeBytes(),
            old.absorbedBytes(),
            old.sharedBytes(),
            old.lanes()));
  }

  private void putContent(long log, LogState content) {
    rows.putContent(log, content);
    VolumeRow volume = Objects.requireNonNull(volumes.ofFile(log));
    if (volume.log() == log) {
      previous.inform(volume);
    }
  }

  private StoreFileRow existingFile(long inode) {
    StoreFileRow file = stores.file(inode);
    if (file == null) {
      throw Refusal.noSuchInode(inode);
    }
    return file;
  }

  private Message lease(StoreCommand.LeaseStoreFile m) {
    StoreFileRow file = existingFile(m.inode());
    StoreCommand.Authority authority = m.authority();
    boolean first = file.kind() == StoreFileRow.Kind.INDEX && file.number() == 0;
    if (file.kind() == StoreFileRow.Kind.LOG
        || (authority == null ? !first : require(authority) != file.store())
        || Objects.requireNonNull(stores.find(file.store())).state() != StoreRow.State.READY) {
      throw new Refusal(ErrorCode.INVALID, "inode " + m.inode() + " cannot be written in this way");
    }
    if (m.displaces()) {
      // The earlier writer must not go on in any file, because it would free what this one needs.
      List<StoreFileRow> files =
          first ? stores.files(file.store(), StoreTable.MAX_SEARCHED + 1) : List.of(file);
      if (files.size() <= StoreTable.MAX_SEARCHED) {
        files.forEach(each -> new LeaseTable(c).end(each.inode()));
      }
    }
    try {
      new WriteAdmission(c).requireUnleased(m.inode());
    } catch (Refusal busy) {
      return busy.reply();
    }
    return new MasterReply.Opened(
        Inodes.existing(c, m.inode()).attr(),
        new LeaseTable(c).open(m.inode(), c.owner().client()),
        List.of());
  }

  private Message addLane(StoreCommand.AddLane m) {
    return describe(
        addFile(
            require(m.authority()),
            StoreFileRow.Kind.LANE,
            m.lane(),
            volumes.existing(m.volume())));
  }

  private Message freeze(StoreCommand.FreezeLog m) {
    long store = require(m.authority());
    VolumeRow volume = volumes.ofFile(m.log());
    if (volume == null) {
      throw Refusal.noSuchInode(m.log());
    }
    Freezing freezing = new Freezing(c, names);
    ErrorReply waiting = freezing.awaitJournals(List.of(m.log()));
    if (waiting != null) {
      return waiting;
    }
    StoreFileRow file = addFile(store, StoreFileRow.Kind.LOG, m.token(), volume);
    var _ = freezing.freezeInto(file.inode(), Inodes.existing(c, m.log()).attr());
    return describe(file);
  }

  private void remove(StoreCommand.RemoveStoreFile m) {
    StoreFileRow file = existingFile(m.inode());
    if (require(m.authority()) != file.store() || file.kind() == StoreFileRow.Kind.INDEX) {
      throw new Refusal(
          ErrorCode.INVALID, "inode " + m.inode() + " is no lane or log of this store");
    }
    remove(file);
  }

  private void remove(StoreFileRow file) {
    long directory = volumes.directory();
    String name = VolumeFiles.nameOf(file.store(), file.kind(), file.number());
    rows.delete(file);
    names.remove(directory, name, Inodes.entry(c, directory, name));
    // A file that is still linked for an earlier release has no row, so nothing else would remove
    // it.
    for (int links = 0; links < Changes.ENTRY_BUDGET; links++) {
      InodeRow left = c.inode(file.inode());
      if (left == null || left.parent() != directory) {
        break;
      }
      new VolumeMoves(c, names).removeFile(file.inode());
    }
  }

  private void removeStore(long id) {
    StoreRow store = stores.find(id);
    if (store == null) {
      return;
    }
    if (stores.members(id, 1).length > 0
        || !(store.state() == StoreRow.State.READY || store.state() == StoreRow.State.COPYING)) {
      throw new Refusal(ErrorCode.CONFLICT, "The store is still in use");
    }
    stores.files(id, Changes.ENTRY_BUDGET / 16).forEach(this::remove);
    if (stores.files(id, 1).isEmpty()) {
      c.delete(Table.STORES.key(id));
    }
  }

  private void announce(StoreCommand.AnnounceBase m) {
    long store = require(m.authority());
    LogState old = volumes.content(m.log());
    VolumeRow volume = Objects.requireNonNull(volumes.ofFile(m.log()));
    boolean snapshot = volume.log() != m.log();
    // A writer may be taking the announced base at this moment, so that is never withdrawn.
    if (m.base().store() != store
        || !old.permits(m.present().store(), m.present().epoch())
        || (!snapshot && (old.announced() != null || !old.base().equals(m.present())))) {
      throw VolumeTable.changed("The log has got another base");
    }
    boolean same =
        m.base().store() == m.present().store() && m.base().epoch() == m.present().epoch();
    putContent(
        m.log(),
        new LogState(
            m.present(),
            same && !snapshot ? null : m.base(),
            false,
            m.volumeBytes(),
            m.absorbedBytes(),
            old.sharedBytes(),
            lanes(store, old, volume)));
    if (snapshot) {
      new Freezing(c, names).empty(m.log());
      if (Inodes.existing(c, m.log()).attr().size() == 0) {
        rows.putContent(m.log(), volumes.content(m.log()).emptied());
      }
    }
  }

  /** The lanes that a log has had and that still exist, and those of its volume. */
  private int[] lanes(long store, LogState old, VolumeRow volume) {
    int[] lanes =
        IntStream.concat(
                IntStream.of(old.lanes())
                    .filter(lane -> stores.file(store, StoreFileRow.Kind.LANE, lane) != null),
                stores.filesOf(volume.id()).stream()
                    .filter(file -> file.store() == store && file.kind() == StoreFileRow.Kind.LANE)
                    .mapToInt(file -> (int) file.number()))
            .distinct()
            .sorted()
            .toArray();
    if (lanes.length > LogState.MAX_LANES) {
      throw new Refusal(
          ErrorCode.TOO_LARGE,
          "A volume can have " + LogState.MAX_LANES + " generations of origins");
    }
    return lanes;
  }

  private void confirm(StoreCommand.ConfirmBase m) {
    LogState old = volumes.content(m.log());
    if (!old.baseUnknown() && !m.base().equals(old.newest())) {
      throw VolumeTable.changed("The log has got another base");
    }
    boolean emptied =
        volumes.snapshot(m.log()) != null && Inodes.existing(c, m.log()).attr().size() == 0;
    putContent(m.log(), emptied ? old.emptied() : old.confirmed(m.base()));
  }

  private void setPressure(VolumeRow volume, VolumeUse.Pressure pressure) {
    rows.put(volume, volumes.use(volume.id()).with(pressure));
    previous.inform(volume);
  }

  private void putGrants(StoreCommand.PutGrants m) {
    var _ = require(m.authority());
    if (m.grants().size() > StoreCommand.PutGrants.MAX_GRANTS) {
      throw new Refusal(
          ErrorCode.TOO_LARGE,
          "A command can have " + StoreCommand.PutGrants.MAX_GRANTS + " grants");
    }
    VolumeRow volume = volumes.find(m.volume());
    if (volume == null) {
      return;
    }
    for (StoreCommand.Grant grant : m.grants()) {
      byte[] key = Table.LANE_GRANTS.key(volume.id(), grant.lane(), grant.segment());
      if (grant.blocks().length == 0) {
        c.delete(key);
      } else {
        c.put(key, grant.blocks());
      }
    }
    if (m.completes()
        && volume.log() == m.log()
        && stores.grants(volume.id(), m.authority().store()) != null) {
      c.put(
          Table.GRANT_STATES.key(volume.id(), m.authority().store()),
          new StoreTable.GrantState(true));
    }
  }

  VolumeRow addCopiedFile(VolumeCommand.AddCopiedFile m) {
    VolumeRow draft =
        volumes.require(m.draft(), volumes.existing(m.draft()).log(), VolumeRow.State.DRAFT);
    LogState old = draft.content();
    long store = old.base().store() != 0 ? old.base().store() : newStore(StoreRow.State.COPYING);
    InodeRow file = Inodes.writableFile(c, m.inode());
    LeaseRow lease = c.lease(m.inode());
    if (Objects.requireNonNull(stores.find(store)).state() != StoreRow.State.COPYING
        || m.kind() == StoreFileRow.Kind.LOG
        || stores.file(store, m.kind(), m.number()) != null
        || old.lanes().length == LogState.MAX_LANES
        || file.attr().links() != 0
        || lease == null
        || lease.client() != c.owner().client()) {
      throw new Refusal(
          ErrorCode.INVALID,
          "Only a staged file of the sender can join a store, and only one that is being copied");
    }
    new LeaseTable(c).requireIdle(m.inode());
    names.add(volumes.directory(), VolumeFiles.nameOf(store, m.kind(), m.number()), m.inode());
    new LeaseTable(c).end(m.inode());
    new WriteAdmission(c).requireUnleased(m.inode());
    rows.put(
        new StoreFileRow(m.inode(), store, m.kind(), m.number(), m.own() ? draft.id() : 0, ""));
    if (m.last()) {
      rows.put(new StoreRow(store, StoreRow.State.READY));
    }
    int[] lanes =
        IntStream.concat(
                IntStream.of(old.lanes()),
                m.kind() == StoreFileRow.Kind.LANE
                    ? IntStream.of((int) m.number())
                    : IntStream.empty())
            .toArray();
    VolumeRow changed =
        draft.withLog(
            draft.log(),
            new LogState(
                new LogState.Base(store, m.base().epoch(), m.base().floor()),
                null,
                false,
                m.volumeBytes(),
                0,
                0,
                lanes));
    rows.put(changed);
    return changed;
  }
}
