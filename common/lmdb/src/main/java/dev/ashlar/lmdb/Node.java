package dev.ashlar.lmdb;

import static dev.ashlar.lmdb.LmdbFile.BIG_DATA;
import static dev.ashlar.lmdb.LmdbFile.FREE_SPACE_END;
import static dev.ashlar.lmdb.LmdbFile.FREE_SPACE_START;
import static dev.ashlar.lmdb.LmdbFile.HEADER;
import static dev.ashlar.lmdb.LmdbFile.NODE;
import static dev.ashlar.lmdb.LmdbFile.NODE_FLAGS;
import static dev.ashlar.lmdb.LmdbFile.NODE_KEY_BYTES;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * An entry of a B-tree page, with the fields of LMDB's format.
 *
 * @param length in a leaf, the length of the value; in a branch, the number of the child page
 * @param data the value, or the number of its first overflow page; empty in a branch
 * @param unwritten the nodes of a child that has changed, and has no page yet
 */
@SuppressWarnings("ArrayRecordComponent")
record Node(byte[] key, int flags, int length, byte[] data, @Nullable List<Node> unwritten) {
  static final byte[] EMPTY = {};

  static Node child(byte[] key, int page) {
    return new Node(key, 0, page, EMPTY, null);
  }

  static Node child(byte[] key, List<Node> unwritten) {
    return new Node(key, 0, 0, EMPTY, unwritten);
  }

  static Node largeValue(byte[] key, int length, int page) {
    return new Node(key, BIG_DATA, length, LmdbFile.buffer(8).putLong(page).array(), null);
  }

  Node withKey(byte[] other) {
    return new Node(other, flags, length, data, unwritten);
  }

  /** The first page of a value that has pages of its own, else 0. */
  int overflowPage() {
    return (flags & BIG_DATA) == 0 ? 0 : LmdbFile.littleEndian(data).getInt();
  }

  private int bytes() {
    return (NODE + key.length + data.length + 1) & ~1;
  }

  /** The size of a page with these nodes and their offsets. */
  static int pageBytes(List<Node> nodes) {
    int bytes = HEADER;
    for (Node node : nodes) {
      bytes += 2 + node.bytes();
    }
    return bytes;
  }

  /** Searches a leaf, with the result of {@link Collections#binarySearch}. */
  static int search(List<Node> nodes, byte[] key) {
    return Collections.binarySearch(
        nodes, child(key, 0), (a, b) -> Arrays.compareUnsigned(a.key, b.key));
  }

  /** The index of the child whose range covers a key. A branch ignores its first key. */
  static int childIndex(List<Node> nodes, byte[] key) {
    return Math.abs(search(nodes.subList(1, nodes.size()), key) + 1);
  }

  /** Throws a RuntimeException if a node lies outside the page. */
  static List<Node> decode(ByteBuffer page, boolean leaf) {
    List<Node> nodes = new ArrayList<>();
    for (int slot = HEADER; slot < page.getChar(FREE_SPACE_START); slot += 2) {
      int at = page.getChar(slot);
      int length = page.getInt(at);
      int flags = page.getChar(at + NODE_FLAGS);
      int data = at + NODE + page.getChar(at + NODE_KEY_BYTES);
      int end = data + (!leaf ? 0 : (flags & BIG_DATA) != 0 ? 8 : length);
      byte[] key = LmdbFile.range(page, at + NODE, data);
      nodes.add(new Node(key, flags, length, LmdbFile.range(page, data, end), null));
    }
    return nodes;
  }

  /** Fills a page from its end. */
  static void encode(List<Node> nodes, ByteBuffer page) {
    int slot = HEADER;
    int at = page.capacity();
    for (Node node : nodes) {
      at -= node.bytes();
      page.putChar(slot, (char) at).position(at).putInt(node.length).putChar((char) node.flags);
      page.putChar((char) node.key.length).put(node.key).put(node.data);
      slot += 2;
    }
    page.putChar(FREE_SPACE_START, (char) slot).putChar(FREE_SPACE_END, (char) at);
  }
}
