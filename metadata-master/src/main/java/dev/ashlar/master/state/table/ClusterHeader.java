package dev.ashlar.master.state.table;

import dev.ashlar.master.state.table.Rows.ClusterRow;
import dev.ashlar.master.store.StoreException;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.codec.DecodeException;
import dev.ashlar.protocol.codec.RecordCodec;
import java.nio.ByteBuffer;

/**
 * The value of the CLUSTER key: the cluster row, followed from level 2 on by one byte with the
 * feature level. A level-1 program rejects that trailing byte, so it cannot open an upgraded store,
 * in which it would find no chunk rows and order the deletion of every block.
 */
record ClusterHeader(ClusterRow row, int level) {
  static final ClusterHeader NEW =
      new ClusterHeader(new ClusterRow(0, "", 0, 2, 1, 1, 1, 0, 0, 0, 0, 0), OldLevel.INITIAL);

  ClusterHeader {
    if (level > FeatureLevel.LATEST) {
      throw new IllegalStateException(
          "The cluster is at feature level "
              + level
              + ", but this program supports only "
              + FeatureLevel.LATEST
              + ": install a newer version");
    }
  }

  static ClusterHeader decode(byte[] value) {
    ByteBuffer in = ByteBuffer.wrap(value);
    try {
      ClusterRow row = RecordCodec.decode(ClusterRow.class, in);
      return new ClusterHeader(row, in.hasRemaining() ? in.get() : OldLevel.INITIAL);
    } catch (DecodeException e) {
      throw new StoreException("Cannot decode the cluster row: " + e.getMessage(), e);
    }
  }

  byte[] encode() {
    byte[] value = Encoding.encode(row);
    return level == OldLevel.INITIAL
        ? value
        : ByteBuffer.allocate(value.length + 1).put(value).put((byte) level).array();
  }
}
