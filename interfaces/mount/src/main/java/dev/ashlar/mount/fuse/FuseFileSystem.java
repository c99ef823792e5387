package dev.ashlar.mount.fuse;

import java.io.IOException;
import java.util.Set;
import java.util.function.ToIntFunction;
import org.jspecify.annotations.Nullable;

/**
 * The operations that a {@link FuseDevice} serves. They run concurrently, and fail with an Errno or
 * an IOException.
 *
 * @param xattrs null if there are no extended attributes
 * @param locks null to let the kernel lock locally
 * @param errors maps an IOException to an error number
 * @param readers the number of threads that read requests; at least 2
 */
public record FuseFileSystem(
    NameOperations names,
    AttributeOperations attributes,
    DirectoryOperations directories,
    FileOperations files,
    @Nullable XattrOperations xattrs,
    @Nullable LockOperations locks,
    ToIntFunction<IOException> errors,
    Set<Feature> features,
    int readers) {
  public static final long ROOT = 1;

  /** Optional behavior. */
  public enum Feature {
    /** Listings carry attributes. */
    READDIRPLUS,
    /** The file system clears setuid and setgid bits, which saves a request per write. */
    CLEARS_SETID,
    /**
     * The kernel enforces access control lists. The file system applies the umask or a default
     * list.
     */
    ACLS,
    /** Lookups of "." and ".." work for any node, as open_by_handle_at(2) needs. */
    FILE_HANDLES,
    /** A signal to the caller may interrupt the thread of its operation. */
    INTERRUPTS,
    /** Direct I/O runs in parallel. Safe only for files that bypass the page cache. */
    ASYNC_DIRECT_IO,
    /**
     * Requests beyond a {@link RequestBudget} stay in the kernel. Safe only if none waits for a
     * later one.
     */
    BOUNDED_MEMORY
  }
}
