package dev.ashlar.master.state;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.master.state.table.ExtentRows.ChunkEntry;
import dev.ashlar.master.state.table.ExtentRows.ExtentRow;
import dev.ashlar.master.state.table.ExtentRows.FileMap;
import dev.ashlar.master.state.table.ExtentRows.PolicyBytes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Origin;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.state.table.Tables.Found;
import dev.ashlar.protocol.message.ExtentReply.Range;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/** Recomputes every counter and index of the extent tables from the extents. */
final class ExtentInvariants {
  private ExtentInvariants() {}

  static void check(Tables t) {
    List<Found<ExtentRow>> extents = new ArrayList<>(t.all(ExtentRow.class, Table.EXTENTS.key()));
    extents.addAll(t.all(ExtentRow.class, Table.RETIRED_EXTENTS.key()));
    Map<Long, List<Long>> lengths = new HashMap<>();
    for (Found<ExtentRow> f : extents) {
      ExtentRow e = f.row();
      long inode = Keys.number(f.key(), 0);
      assertNotNull(t.fileMap(inode), "extent without a file map");
      assertTrue(
          e.length() > 0
              && e.chunkOffset() >= 0
              && e.chunkOffset() + e.length() <= t.chunkOf(e).storedLength());
      assertEquals(
          new Range(e.chunkOffset(), e.length()),
          t.get(Range.class, Table.CHUNK_REFERENCES.key(e.chunk(), inode, e.end(), e.died())));
      lengths.computeIfAbsent(e.chunk(), _ -> new ArrayList<>()).add(e.length());
    }
    assertEquals(extents.size(), t.keys(Table.CHUNK_REFERENCES.key(), Integer.MAX_VALUE).size());
    for (Found<ChunkEntry> f : t.all(ChunkEntry.class, Table.CHUNK_INDEX.key())) {
      if (f.row().row() != null) {
        chunk(f.row(), lengths.get(f.row().row().chunk()));
      }
    }
    origins(t);
    t.all(FileMap.class, Table.FILE_MAPS.key())
        .forEach(f -> file(t, Keys.number(f.key(), 0), f.row()));
  }

  private static void origins(Tables t) {
    List<Found<Origin>> origins = t.all(Origin.class, Table.ORIGINS.key());
    assertEquals(origins.size(), t.keys(Table.KEPT_VERSIONS.key(), Integer.MAX_VALUE).size());
    for (Found<Origin> f : origins) {
      long file = Keys.number(f.key(), 0);
      Origin origin = f.row();
      assertNotNull(t.fileMap(file), "origin without a file map");
      assertNotNull(t.bytes(Table.KEPT_VERSIONS.key(origin.inode(), origin.version(), file)));
      assertNull(Origin.of(t, origin.inode(), origin.version()), "chain of origins");
      FileMap map = t.fileMap(origin.inode());
      assertTrue(map != null && map.readable().contains(origin.version()), "origin is gone");
    }
  }

  private static void chunk(ChunkEntry entry, List<Long> lengths) {
    assertNotNull(lengths, "chunk without references");
    assertEquals(lengths.size(), entry.references());
    assertEquals(lengths.stream().mapToLong(n -> n).sum(), entry.referencedBytes());
  }

  private static void file(Tables t, long inode, FileMap map) {
    InodeRow file = t.inode(inode);
    assertEquals(file == null, map.deleted());
    boolean retained =
        t.keys(Table.RETAINED_FILES.key(), Integer.MAX_VALUE).stream()
            .anyMatch(key -> Keys.number(key, 1) == inode && Keys.number(key, 2) == 1);
    assertEquals(
        file == null,
        retained
            || (file == null && Origin.isKept(t, inode))
            || t.bytes(Table.DELETED_FILES.key(inode)) != null);
    if (Origin.isFrozen(t, inode)) {
      assertEquals(0, t.keys(Table.EXTENTS.key(inode), 1).size(), "frozen file with extents");
      return; // its totals are those of its origin
    }
    List<Found<ExtentRow>> extents = t.all(ExtentRow.class, Table.EXTENTS.key(inode));
    Map<String, Long> bytes = new HashMap<>();
    long end = -1;
    long seams = 0;
    for (Found<ExtentRow> f : extents) {
      assertTrue(f.row().offset() >= end, "extents overlap");
      seams += f.row().offset() == end ? 1 : 0;
      end = f.row().end();
      bytes.merge(t.policyOf(f.row().group()), f.row().length(), Long::sum);
    }
    assertTrue(
        file == null || t.isBeingEdited(inode) || end <= file.attr().size(),
        "extent past the end of its file");
    assertEquals(extents.size(), map.totals().extents());
    assertEquals(seams, map.totals().seams());
    assertEquals(
        bytes,
        map.totals().policies().stream()
            .collect(Collectors.toMap(PolicyBytes::policy, PolicyBytes::bytes)));
  }
}
