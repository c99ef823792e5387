package dev.ashlar.master.state.table;

import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Rows.ChunkRow;
import dev.ashlar.protocol.NarrowPolicy;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The chunks that metadata backups refer to. A pinned chunk that loses its last extent stays
 * committed, and so is healed like any other. It is assigned to the newest pin that needs it.
 */
public final class BackupPins {
  /**
   * The pin of one backup. Fields may only be appended.
   *
   * @param id grows with each pin
   * @param nextChunk the backup refers to no chunk with this id or a higher one
   * @param bytes the size of the chunks that are assigned to this pin
   * @param narrowChunks those among them with a narrow code, which cannot be re-encoded
   */
  public record Pin(
      long id,
      long backup,
      long createdNs,
      long expiresNs,
      long nextChunk,
      long bytes,
      long narrowChunks) {
    public byte[] key() {
      return Table.BACKUP_PINS.key(~id);
    }

    public Release releasedAt(long nowNs) {
      return new Release(createdNs, expiresNs, nowNs);
    }

    public Pin with(long newExpiresNs, long newNextChunk) {
      return new Pin(id, backup, createdNs, newExpiresNs, newNextChunk, bytes, narrowChunks);
    }
  }

  /**
   * A pin that was ended for lack of space. Fields may only be appended.
   *
   * @param expiresNs when the pin would have ended by itself
   */
  public record Release(long createdNs, long expiresNs, long releasedNs) {
    public static @Nullable Release last(Tables t) {
      return t.get(Release.class, Table.PIN_RELEASE.key());
    }
  }

  private final RowChanges c;
  private final List<Pin> pins;

  BackupPins(RowChanges c) {
    this.c = c;
    pins = new ArrayList<>(all(c));
  }

  /** Newest first. */
  public static List<Pin> all(Tables t) {
    return t.rows(Pin.class, Table.BACKUP_PINS.key());
  }

  /** The chunks with a narrow code that only backups refer to. */
  public static long narrowChunks(Tables t) {
    return all(t).stream().mapToLong(Pin::narrowChunks).sum();
  }

  /** Whether a backup may refer to the present version of a chunk. */
  public static boolean isPinned(Tables t, long chunk) {
    return all(t).stream().anyMatch(pin -> chunk < pin.nextChunk);
  }

  /**
   * Assigns a chunk to the newest pin that needs it. Returns false if there is none.
   *
   * @param before only pins with a lower id existed when the chunk lost its last extent
   */
  boolean keep(ChunkRow chunk, long before) {
    for (int i = 0; i < pins.size(); i++) {
      Pin pin = pins.get(i);
      if (pin.id < before && chunk.chunk() < pin.nextChunk) {
        Pin larger =
            new Pin(
                pin.id,
                pin.backup,
                pin.createdNs,
                pin.expiresNs,
                pin.nextChunk,
                pin.bytes + chunk.storedLength(),
                pin.narrowChunks
                    + (NarrowPolicy.isNarrow(Policies.of(c.policyOf(chunk.group()))) ? 1 : 0));
        pins.set(i, larger);
        c.put(pin.key(), larger);
        c.put(Table.PINNED_CHUNKS.key(pin.id, chunk.chunk(), chunk.group()), new byte[0]);
        return true;
      }
    }
    return false;
  }
}
