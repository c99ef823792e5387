package dev.ashlar.client.previous;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.PosixReply;
import dev.ashlar.protocol.message.PosixRequest;
import java.util.Optional;

/** Finds the gateways that have attached a volume by the byte locks and attributes of 0.7.0. */
public record PreviousVolumeUsers(ClientSideGuards.Masters masters) {
  public boolean isCleanerLastWriter(long log) throws AshlarException {
    MasterRequest request = new MasterRequest.GetXattr(log, VolumeFiles.WRITER_ATTRIBUTE);
    return VolumeFiles.isCleaner(
        Calls.orNull(
            () -> masters.query(request, MasterReply.Bytes.class).bytes(), ErrorCode.NO_ATTRIBUTE));
  }

  /** Returns the host of a gateway with connected clients, even if they have not written yet. */
  public Optional<String> gatewayHost(long log) throws AshlarException {
    PosixRequest.TestLock test =
        new PosixRequest.TestLock(
            0,
            new PosixCommand.LockKey(log, false, 0),
            new PosixCommand.LockRange(VolumeFiles.CLIENT_LOCKS_START, Long.MAX_VALUE, true),
            0);
    return masters.query(test, MasterReply.class) instanceof PosixReply.Blocked lock
        ? Optional.of(lock.host())
        : Optional.empty();
  }
}
