package dev.ashlar.block.nbd;

import dev.ashlar.protocol.AshlarException;
import java.net.ProtocolException;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/** The header of a request in the transmission phase. */
record Request(int flags, int type, long cookie, long offset, long length) {
  static final int BYTES = 28;

  /** An NBD error number with an explanation. */
  record Failure(int error, String message) {
    /** The name in metrics of an error that occurred while a valid request was served. */
    String name() {
      return switch (error) {
        case Nbd.ENOSPC -> "ENOSPC";
        case Nbd.EPERM -> "EPERM";
        default -> "EIO";
      };
    }
  }

  static Request decode(ByteBuffer in) throws ProtocolException {
    if (in.getInt() != Nbd.REQUEST_MAGIC) {
      throw new ProtocolException("wrong request magic");
    }
    return new Request(
        in.getChar(),
        in.getChar(),
        in.getLong(),
        in.getLong(),
        Integer.toUnsignedLong(in.getInt()));
  }

  boolean has(int flag) {
    return (flags & flag) != 0;
  }

  /** The name of the command in metrics. */
  String operation() {
    return switch (type) {
      case Nbd.CMD_READ -> "read";
      case Nbd.CMD_WRITE -> "write";
      case Nbd.CMD_FLUSH -> "flush";
      case Nbd.CMD_TRIM -> "trim";
      case Nbd.CMD_WRITE_ZEROES -> "write_zeroes";
      case Nbd.CMD_BLOCK_STATUS -> "block_status";
      default -> "unsupported";
    };
  }

  boolean modifies() {
    return type == Nbd.CMD_WRITE || type == Nbd.CMD_TRIM || type == Nbd.CMD_WRITE_ZEROES;
  }

  long payloadBytes() {
    return type == Nbd.CMD_READ || type == Nbd.CMD_WRITE ? length : 0;
  }

  /** Returns why the request must be refused, or null if it is valid. */
  @Nullable Failure validate(Handshake.Session session) {
    int allowedFlags = Nbd.CMD_FLAG_FUA;
    switch (type) {
      case Nbd.CMD_WRITE, Nbd.CMD_FLUSH, Nbd.CMD_TRIM -> {}
      case Nbd.CMD_READ -> allowedFlags |= session.structuredReplies() ? Nbd.CMD_FLAG_DF : 0;
      case Nbd.CMD_WRITE_ZEROES -> allowedFlags |= Nbd.CMD_FLAG_NO_HOLE | Nbd.CMD_FLAG_FAST_ZERO;
      case Nbd.CMD_BLOCK_STATUS -> allowedFlags |= Nbd.CMD_FLAG_REQ_ONE;
      default -> {
        return new Failure(Nbd.EINVAL, "Command " + type + " is not supported");
      }
    }
    if (has(~allowedFlags)) {
      return new Failure(Nbd.EINVAL, "Flags " + flags + " are not valid for command " + type);
    }
    if (modifies() && session.device().isReadOnly()) {
      return new Failure(Nbd.EPERM, "The export is read-only");
    }
    if (type == Nbd.CMD_BLOCK_STATUS && session.contexts().isEmpty()) {
      return new Failure(Nbd.EINVAL, "Negotiate " + Nbd.ALLOCATION_CONTEXT + " first");
    }

    try {
      return validateRange(session.device().size()) == null
          ? null
          : validateRange(session.device().latestSize());
    } catch (AshlarException e) {
      return new Failure(Nbd.EIO, String.valueOf(e.getMessage()));
    }
  }

  private @Nullable Failure validateRange(long size) {
    if (type == Nbd.CMD_FLUSH) {
      return offset == 0 && length == 0 ? null : new Failure(Nbd.EINVAL, "A flush takes no range");
    }
    if (length == 0 || payloadBytes() > Nbd.MAX_PAYLOAD_BYTES) {
      return new Failure(Nbd.EINVAL, "The length must be positive, and a payload at most 32 MiB");
    }
    if (offset < 0 || offset > size - length) {
      boolean writes = type == Nbd.CMD_WRITE || type == Nbd.CMD_WRITE_ZEROES;
      return new Failure(
          writes ? Nbd.ENOSPC : Nbd.EINVAL, "The range exceeds the export's " + size + " bytes");
    }
    return null;
  }
}
