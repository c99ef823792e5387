package dev.ashlar.mount;

import dev.ashlar.client.DirectoryQuotas;
import dev.ashlar.linux.Errno;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.internal.errors.Calls;
import java.io.IOException;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Maps the library's errors to errno values. */
final class ErrorNumbers {
  private ErrorNumbers() {}

  static int of(IOException failure) {
    if (!(failure instanceof AshlarException e)) {
      return Errno.EIO;
    }
    return switch (e.code()) {
      case NOT_FOUND -> Errno.ENOENT;
      case EXISTS -> Errno.EEXIST;
      case NOT_DIRECTORY -> Errno.ENOTDIR;
      case IS_DIRECTORY -> Errno.EISDIR;
      case NOT_EMPTY -> Errno.ENOTEMPTY;
      case INVALID -> Errno.EINVAL;
      case NAME_TOO_LONG -> Errno.ENAMETOOLONG;
      case TOO_LARGE -> Errno.EFBIG;
      case PERMISSION ->
          AshlarException.hasReason(e, ErrorReason.READ_ONLY_SNAPSHOT)
                  || AshlarException.hasReason(e, ErrorReason.READ_ONLY_COPY)
              ? Errno.EROFS
              : AshlarException.hasReason(e, ErrorReason.NEEDS_COPY) ? Errno.EXDEV : Errno.EACCES;
      case NO_SPACE ->
          AshlarException.hasReason(e, ErrorReason.CROSSES_QUOTAS)
              ? Errno.EXDEV
              : DirectoryQuotas.isExceeded(e) ? Errno.EDQUOT : Errno.ENOSPC;
      case CONFLICT -> Errno.EBUSY;
      case NO_ATTRIBUTE -> Errno.ENODATA;
      case UNSUPPORTED_VERSION -> Errno.EOPNOTSUPP;
      default -> Errno.EIO;
    };
  }

  /** Reports a deleted inode as ESTALE, which makes the kernel resolve the path again. */
  static <T> T onInode(Calls.Call<T, AshlarException> call) throws AshlarException {
    return mapping(ErrorCode.NOT_FOUND, Errno.ESTALE, call);
  }

  /** The result of a call, or a substitute if its inode no longer exists. */
  static <T extends @Nullable Object, E extends IOException> T unlessRemoved(
      Calls.Call<T, E> call, Supplier<T> substitute) throws E {
    return Calls.recover(call, substitute::get, ErrorCode.NOT_FOUND);
  }

  static <T> T mapping(ErrorCode code, int errno, Calls.Call<T, AshlarException> call)
      throws AshlarException {
    return Calls.recover(
        call,
        () -> {
          throw new Errno(errno, code.name());
        },
        code);
  }

  /** Programs know only ENOSPC and EIO as signs that their data is not durable. */
  static void syncing(Calls.Action<AshlarException> action) throws IOException {
    try {
      action.run();
    } catch (AshlarException e) {
      throw e.code() == ErrorCode.NO_SPACE ? e : new IOException(e.getMessage(), e);
    }
  }
}
