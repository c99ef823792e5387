package dev.ashlar.files;

import dev.ashlar.protocol.AshlarException;
import java.io.InterruptedIOException;
import java.nio.channels.ClosedByInterruptException;
import java.nio.channels.FileLockInterruptionException;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;

/**
 * Why an operation failed. {@link #of} classifies any exception of the library, including those of
 * streams, channels and {@code java.nio.file}. Later releases may add constants.
 */
public enum Failure {
  /** The file, a directory above it, or the snapshot does not exist. */
  NOT_FOUND,
  /** The name is taken. */
  ALREADY_EXISTS,
  /** The operation needs a directory, or the path leads through a file. */
  NOT_DIRECTORY,
  /** The operation needs a file. */
  IS_DIRECTORY,
  /** The directory has entries or snapshots, or a setting that the credentials cannot remove. */
  NOT_EMPTY,
  /** The request can never succeed as it is, for example because a name is too long. */
  INVALID,
  /** The credentials do not allow the operation. */
  ACCESS_DENIED,
  /** The path is in a snapshot, or in the read-only copy of a replication. */
  READ_ONLY,
  /** A lock or a hold protects the snapshot or the S3 object. */
  PROTECTED,
  /** The change would exceed a {@link Quota}. */
  QUOTA_EXCEEDED,
  /** The cluster is full. */
  NO_SPACE,
  /** Another client is in the way, such as a running restore or an attached volume. */
  CONFLICT,
  /** This client was cut off for too long, and has lost a lock or unsynced writes. */
  LEASE_LOST,
  /** Too few masters or chunk servers can be reached. Try again later. */
  UNAVAILABLE,
  /** The cluster did not answer in time. A change may or may not have taken effect. */
  TIMEOUT,
  /** The thread was interrupted. A change may or may not have taken effect. */
  INTERRUPTED,
  /** More blocks of the data are lost or damaged than its policy tolerates. */
  DATA_LOST,
  /** The cluster is too old for the operation, or has not yet run {@code ashlar upgrade}. */
  UNSUPPORTED,
  /** Any other failure. */
  OTHER;

  /** Classifies an exception, looking through wrappers such as {@code UncheckedIOException}. */
  public static Failure of(Throwable exception) {
    Failure found = OTHER;
    for (Throwable each = exception; each != null; each = each.getCause()) {
      switch (each) {
        case AshlarException error -> {
          return classify(error);
        }
        case InterruptedIOException _,
            ClosedByInterruptException _,
            FileLockInterruptionException _ -> {
          return INTERRUPTED;
        }
        case NoSuchFileException _ -> found = NOT_FOUND;
        case FileAlreadyExistsException _ -> found = ALREADY_EXISTS;
        case NotDirectoryException _ -> found = NOT_DIRECTORY;
        case DirectoryNotEmptyException _ -> found = NOT_EMPTY;
        case AccessDeniedException _ -> found = ACCESS_DENIED;
        default -> {}
      }
    }
    return found;
  }

  private static Failure classify(AshlarException error) {
    return switch (error.reason()) {
      case QUOTA_EXCEEDED -> QUOTA_EXCEEDED;
      case CROSSES_QUOTAS -> INVALID;
      case READ_ONLY_SNAPSHOT, READ_ONLY_COPY -> READ_ONLY;
      case SNAPSHOT_LOCKED, SNAPSHOT_HELD, OBJECT_LOCKED, VERSIONED, NEEDS_COPY -> PROTECTED;
      default ->
          switch (error.code()) {
            case NOT_FOUND, NO_ATTRIBUTE -> NOT_FOUND;
            case EXISTS -> ALREADY_EXISTS;
            case NOT_DIRECTORY -> NOT_DIRECTORY;
            case IS_DIRECTORY -> IS_DIRECTORY;
            case NOT_EMPTY -> NOT_EMPTY;
            case INVALID, NAME_TOO_LONG, TOO_LARGE -> INVALID;
            case PERMISSION -> ACCESS_DENIED;
            case NO_SPACE -> NO_SPACE;
            case CONFLICT, VERSION_GONE -> CONFLICT;
            case LEASE_LOST, STALE_EPOCH -> LEASE_LOST;
            case UNAVAILABLE, DATA_AWAY, NOT_LEADER, DISK_FAILED -> UNAVAILABLE;
            case TIMEOUT, RETRY, SESSION_EXPIRED -> TIMEOUT;
            case DATA_LOST, CORRUPT -> DATA_LOST;
            case UNSUPPORTED_VERSION -> UNSUPPORTED;
            case INTERNAL, BAD_TOKEN -> OTHER;
          };
    };
  }
}
