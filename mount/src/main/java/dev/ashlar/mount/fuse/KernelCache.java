package dev.ashlar.mount.fuse;

/** Invalidates the kernel's cached names, attributes and pages. */
public interface KernelCache {
  /** Never blocks. */
  void invalidateAttributes(long node);

  /** Also invalidates the attributes. Waits for I/O on the pages, so such I/O must not call it. */
  void invalidatePages(long node, long fromOffset);

  /**
   * Makes the kernel look a name up again. Waits for operations in the directory, so those must not
   * call it.
   */
  void expireName(long parent, String name);
}
