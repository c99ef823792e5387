package dev.ashlar.master.leader.metadata;

import dev.ashlar.master.raft.LogApplier;
import dev.ashlar.master.state.MetadataState;
import dev.ashlar.master.state.log.LogCommand;
import dev.ashlar.master.state.table.SnapshotView;
import dev.ashlar.master.store.ReadTxn;
import dev.ashlar.master.store.WriteTxn;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.codec.DecodeException;
import dev.ashlar.protocol.codec.RecordCodec;
import dev.ashlar.protocol.message.Messages;

/** Decodes log commands for the {@link MetadataState} and encodes its replies. */
public record StateApplier(MetadataState state) implements LogApplier {

  @Override
  public byte[] apply(WriteTxn txn, long timeNs, byte[] command) {
    try {
      return Messages.encode(
          state.apply(txn, RecordCodec.decodeTagged(LogCommand.class, command), timeNs));
    } catch (DecodeException e) {
      throw new IllegalStateException(
          "A committed command cannot be read; was it written by a newer version of the program?",
          e);
    }
  }

  @Override
  public boolean allowsIncrements(ReadTxn txn) {
    return SnapshotView.tables(txn).level()
        >= FeatureLevel.PREVIOUS; // before that, masters can go back
  }
}
