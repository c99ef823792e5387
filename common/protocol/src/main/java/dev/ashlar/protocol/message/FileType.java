package dev.ashlar.protocol.message;

/** The type of an inode. The order is the wire and disk format: append only. */
public enum FileType {
  /** A regular or special file. */
  FILE,
  /** A directory. */
  DIRECTORY,
  /** A symbolic link. */
  SYMLINK,
  /** Holds the bytes of many small files. It has no name and is deleted with its last file. */
  PACK
}
