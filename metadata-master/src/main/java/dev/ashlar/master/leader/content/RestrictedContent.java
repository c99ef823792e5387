package dev.ashlar.master.leader.content;

import dev.ashlar.master.leader.lease.ReadPins;
import dev.ashlar.master.leader.metadata.Metadata;
import dev.ashlar.master.placement.ClusterView;
import dev.ashlar.master.placement.Topology;
import dev.ashlar.master.query.BlockQueries;
import dev.ashlar.master.query.ExtentQueries;
import dev.ashlar.master.state.access.Permissions;
import dev.ashlar.master.state.access.QueryGuard;
import dev.ashlar.master.state.access.VolumeRights;
import dev.ashlar.master.state.snapshot.Retention;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.BlockKey;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.access.RangeGrant;
import dev.ashlar.protocol.message.ChunkPlace;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ExtentReply.Range;
import dev.ashlar.protocol.message.ExtentRequest;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;

/**
 * Answers queries about file content for callers limited to a uid, path or volume. Its block tokens
 * cover only the bytes in the answer. Errors may be {@link Refusal}s.
 *
 * <p>Read permission opens the current version. An earlier one may date from a time when the file
 * was private, so it is open only to the callers that pinned it. A new leader does not know the
 * pins yet, and goes by permissions for one lease term.
 */
public record RestrictedContent(
    Metadata metadata, ClusterView view, ReadPins pins, TokenIssuer tokenIssuer, Caller caller) {
  public ExtentReply.Extents open(ExtentRequest.OpenExtents m) {
    return ContentService.open(
        m,
        () -> metadata.read(t -> new QueryGuard(t, caller).resolve(m.path(), m.followLast())),
        this::extents);
  }

  public ExtentReply.Extents extents(ExtentRequest.GetExtents m) {
    pins.beginOpen(m.inode());
    try {
      ForeignLane.Granted granted = metadata.read(t -> foreignExtents(t, m)).orElse(null);
      if (granted != null) {
        if (m.client() != 0) {
          pins.pin(m.inode(), granted.page().version()); // one for the caller would open all of it
        }
        return narrow(granted.page(), granted.ranges());
      }
      ExtentReply.Extents page =
          metadata.read(t -> {
            requireVersion(t, m.inode(), m.version());
            return queries(t).extents(m);
          });
      if (m.client() != 0) {
        pins.pinFor(caller, m.inode(), page.version());
      }
      return narrow(page);
    } finally {
      pins.endOpen(m.inode());
    }
  }

  private ExtentReply.Extents narrow(ExtentReply.Extents page) {
    List<List<Range>> ranges = new ArrayList<>();
    page.chunks().forEach(_ -> ranges.add(new ArrayList<>()));
    page.extents().forEach(e -> ranges.get(e.chunk()).add(new Range(e.chunkOffset(), e.length())));
    return narrow(page, ranges);
  }

  /** Grants name positions, which are never reused, so they hold for every version of a lane. */
  private Optional<ForeignLane.Granted> foreignExtents(Tables t, ExtentRequest.GetExtents m) {
    VolumeRights rights = new VolumeRights(t, caller);
    return Optional.ofNullable(rights.foreignLane(m.inode()))
        .map(lane -> new ForeignLane(t, rights, lane).narrow(queries(t).extents(m)));
  }

  private ExtentReply.Extents narrow(ExtentReply.Extents page, List<List<Range>> ranges) {
    List<ExtentReply.Chunk> chunks =
        IntStream.range(0, ranges.size())
            .mapToObj(i -> tokenIssuer.narrow(page.chunks().get(i), ranges.get(i)))
            .toList();
    return new ExtentReply.Extents(
        page.attr(), page.version(), page.extents(), chunks, page.end(), page.level());
  }

  public ExtentReply.FileUsage usage(long inode) {
    return metadata.read(t -> queries(t).usage(new QueryGuard(t, caller).attr(inode).inode()));
  }

  /** The ranges of a chunk that belong to the current versions of readable files. */
  public ExtentReply.LiveRanges liveRanges(ExtentRequest.GetLiveRanges m) {
    return metadata.read(t -> {
      Permissions permissions = new Permissions(t, caller);
      Map<Long, Boolean> readable = new HashMap<>();
      List<Range> ranges =
          RangeGrant.merge(
              t.all(Range.class, Table.CHUNK_REFERENCES.key(m.chunk())).stream()
                  .filter(reference -> Keys.number(reference.key(), 3) == 0)
                  .filter(reference ->
                      readable.computeIfAbsent(
                          Keys.number(reference.key(), 1),
                          file -> t.inode(file) != null && permissions.mayRead(file)))
                  .map(Tables.Found::row)
                  .limit(ExtentCommand.MAX_EDITS)
                  .toList());
      if (ranges.isEmpty()) {
        throw new Refusal(
            ErrorCode.NOT_FOUND, "No readable file refers to chunk " + Long.toHexString(m.chunk()));
      }
      return new ExtentReply.LiveRanges(
          tokenIssuer.narrow(queries(t).liveRanges(m).chunk(), ranges), ranges);
    });
  }

  /** Renews the pins that the caller may hold, and returns them. */
  public List<ExtentRequest.Pin> renew(Tables t, List<ExtentRequest.Pin> wanted) {
    List<ExtentRequest.Pin> renewed = new ArrayList<>();
    Permissions permissions = new Permissions(t, caller);
    for (ExtentRequest.Pin pin : wanted) {
      if (pins.isPinnedBy(caller, pin.inode(), pin.version())
          || (permissions.mayRead(pin.inode()) && isOpenToReaders(t, pin.inode(), pin.version()))) {
        pins.pinFor(caller, pin.inode(), pin.version());
        renewed.add(pin);
      } else if (new VolumeRights(t, caller, permissions).foreignLane(pin.inode()) != null) {
        pins.pin(pin.inode(), pin.version());
        renewed.add(pin);
      }
    }
    return renewed;
  }

  /** Refuses unless the caller may read this version of a file. */
  public void requireVersion(Tables t, long inode, long version) {
    if (version != ExtentCommand.LATEST && pins.isPinnedBy(caller, inode, version)) {
      return;
    }
    new Permissions(t, caller).requireRead(inode);
    if (version != ExtentCommand.LATEST && !isOpenToReaders(t, inode, version)) {
      throw Refusal.versionGone(inode, version);
    }
  }

  /**
   * Whether a block is committed on this disk, for a readable file. Verifying one that is still
   * being written would find it absent, and could count it as missing after its commit.
   */
  public boolean couldHaveRead(BlockKey block, long disk) {
    Topology topology = metadata.topology();
    return metadata.read(t -> {
      long group = new BlockQueries(t).groupOf(topology, disk, block.chunk()).orElse(0);
      if (new Retention(t)
          .users(group, block.chunk(), ExtentRequest.MAX_LIMIT).stream()
              .noneMatch(new Permissions(t, caller)::mayRead)) {
        return false;
      }
      ChunkPlace place =
          queries(t).inspect(new ExtentRequest.InspectChunk(group, block.chunk())).chunk().place();
      return place.version() == block.version()
          && block.index() >= 0
          && block.index() < place.blocks().size()
          && place.blocks().get(block.index()).disk() == disk;
    });
  }

  private boolean isOpenToReaders(Tables t, long inode, long version) {
    InodeRow file = t.inode(inode);
    if (file == null) {
      return !pins.isComplete();
    }
    // A pin on a future version would outlast a change of permissions.
    return version == file.attr().version()
        || (version < file.attr().version() && !pins.isComplete());
  }

  private ExtentQueries queries(Tables t) {
    return new ExtentQueries(t, view, tokenIssuer.tokens(metadata.world().nanoTime()));
  }
}
