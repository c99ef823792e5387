package dev.ashlar.protocol;

import dev.ashlar.protocol.message.FileType;

/**
 * The POSIX type of an inode. A special file travels as an empty {@link FileType#FILE} whose mode
 * includes the S_IFMT bits and whose version is its device number.
 */
public enum NodeType {
  /** A regular file. */
  FILE(0100000),
  /** A directory. */
  DIRECTORY(0040000),
  /** A symbolic link. */
  SYMLINK(0120000),
  /** A named pipe. */
  FIFO(0010000),
  /** A Unix domain socket. */
  SOCKET(0140000),
  /** A character device. */
  CHARACTER_DEVICE(0020000),
  /** A block device. */
  BLOCK_DEVICE(0060000);

  /** S_IFMT. */
  public static final int MASK = 0170000;

  private final int modeBits;

  NodeType(int modeBits) {
    this.modeBits = modeBits;
  }

  /** The S_IFMT bits of this type. */
  public int modeBits() {
    return modeBits;
  }

  /** Whether this is a pipe, a socket or a device. */
  public boolean isSpecial() {
    return this != FILE && this != DIRECTORY && this != SYMLINK;
  }

  /** Whether this is a character device or a block device. */
  public boolean isDevice() {
    return this == CHARACTER_DEVICE || this == BLOCK_DEVICE;
  }

  /** The type in an st_mode; {@link #FILE} if it names none. */
  public static NodeType ofMode(int mode) {
    for (NodeType type : values()) {
      if (type.modeBits == (mode & MASK)) {
        return type;
      }
    }
    return FILE;
  }
}
