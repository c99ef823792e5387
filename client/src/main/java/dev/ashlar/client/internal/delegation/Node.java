package dev.ashlar.client.internal.delegation;

import dev.ashlar.protocol.FileNames;
import dev.ashlar.protocol.message.Attr;
import java.util.Arrays;
import java.util.NavigableMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** A delegated inode, as it will be once all queued operations are committed. */
final class Node {
  volatile Attr attr;

  /**
   * Set once the masters manage a file's attributes and content again. Its names stay in the tree,
   * but {@link #attr} is no longer current.
   */
  volatile boolean external;

  /** Of a directory: its entries in byte order, its parent, its depth, and its files' policy. */
  final NavigableMap<byte[], Node> entries = new TreeMap<>(Arrays::compareUnsigned);

  long parent;
  int depth;
  String policy = "";

  /** Of a symbolic link. */
  String target = "";

  /** The content of a file that is open in memory. */
  @Nullable MemoryFile content;

  /** The sequence number of the last operation that changed it. */
  long lastOperation;

  Node(Attr attr) {
    this.attr = attr;
  }

  long inode() {
    return attr.inode();
  }

  @Nullable Node child(String name) {
    return entries.get(FileNames.toBytes(name));
  }
}
