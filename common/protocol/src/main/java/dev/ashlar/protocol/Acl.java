package dev.ashlar.protocol;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedSet;
import java.util.function.IntPredicate;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * A POSIX access control list. It is stored in an extended attribute, in the format of Linux. The
 * owner's, the others' and the mask's permissions are those of the file's mode; see {@link
 * #withMode}.
 */
public record Acl(List<Acl.Entry> entries) {
  /** The extended attribute that decides access. */
  public static final String ACCESS = "system.posix_acl_access";

  /** The extended attribute of a directory that new entries inherit. */
  public static final String DEFAULT = "system.posix_acl_default";

  /** The most entries that a list can have. */
  public static final int MAX_ENTRIES = 512;

  private static final int VERSION = 2;
  private static final int ENTRY_BYTES = 8;
  private static final int OWNER = 1;
  private static final int USER = 2;
  private static final int OWNING_GROUP = 4;
  private static final int GROUP = 8;
  private static final int MASK = 16;
  private static final int OTHER = 32;

  /** The valid order of tags, in hexadecimal. A named entry requires a mask. */
  private static final Pattern ORDER = Pattern.compile("1,(4,|(2,)*4,(8,)*10,)20");

  /** The permissions of one user, group or class. Only a named user or group has an id. */
  public record Entry(int tag, int permissions, int id) {}

  /** Whether this is the name of an extended attribute that holds a list. */
  public static boolean isAttribute(String name) {
    return name.equals(ACCESS) || name.equals(DEFAULT);
  }

  /** The list that says no more than a mode. */
  public static Acl of(int mode) {
    return new Acl(
            List.of(
                new Entry(OWNER, 0, -1), new Entry(OWNING_GROUP, 0, -1), new Entry(OTHER, 0, -1)))
        .withMode(mode);
  }

  /** The list of a directory that belongs to its owner, and that these users can pass through. */
  public static Acl searchableBy(SortedSet<Integer> uids) {
    List<Entry> entries = new ArrayList<>(List.of(new Entry(OWNER, 7, -1)));
    uids.forEach(uid -> entries.add(new Entry(USER, 1, uid)));
    entries.add(new Entry(OWNING_GROUP, 0, -1));
    if (!uids.isEmpty()) {
      entries.add(new Entry(MASK, 1, -1));
    }
    entries.add(new Entry(OTHER, 0, -1));
    return new Acl(List.copyOf(entries));
  }

  /** Returns null unless the value is a valid list. */
  public static @Nullable Acl parse(byte @Nullable [] value) {
    if (value == null
        || value.length % ENTRY_BYTES != Integer.BYTES
        || value.length / ENTRY_BYTES > MAX_ENTRIES) {
      return null;
    }
    ByteBuffer in = ByteBuffer.wrap(value).order(ByteOrder.LITTLE_ENDIAN);
    int version = in.getInt();
    List<Entry> entries = new ArrayList<>();
    while (in.hasRemaining()) {
      entries.add(new Entry(in.getChar(), in.getChar(), in.getInt()));
    }
    String tags =
        entries.stream()
            .map(entry -> Integer.toHexString(entry.tag))
            .collect(Collectors.joining(","));
    return version == VERSION
            && ORDER.matcher(tags).matches()
            && entries.stream().allMatch(entry -> entry.permissions <= 7)
        ? new Acl(List.copyOf(entries))
        : null;
  }

  /** The value of the extended attribute; the inverse of {@link #parse}. */
  public byte[] toBytes() {
    ByteBuffer out =
        ByteBuffer.allocate(Integer.BYTES + ENTRY_BYTES * entries.size())
            .order(ByteOrder.LITTLE_ENDIAN)
            .putInt(VERSION);
    entries.forEach(
        entry -> out.putChar((char) entry.tag).putChar((char) entry.permissions).putInt(entry.id));
    return out.array();
  }

  /** Whether a mode alone expresses this list. */
  public boolean isMinimal() {
    return entries.size() == 3;
  }

  /** The nine permission bits of a file with this list. */
  public int mode() {
    return entries.stream()
        .filter(entry -> shift(entry) >= 0)
        .mapToInt(entry -> entry.permissions << shift(entry))
        .sum();
  }

  /** This list for a file with another group, which gets no more than all other users. */
  public Acl forOtherGroup() {
    int others = mode() & 7;
    return new Acl(
        entries.stream()
            .map(e -> e.tag == OWNING_GROUP ? new Entry(e.tag, e.permissions & others, e.id) : e)
            .toList());
  }

  /** This list after a chmod. */
  public Acl withMode(int mode) {
    return new Acl(
        entries.stream()
            .map(entry ->
                shift(entry) < 0 ? entry : new Entry(entry.tag, mode >> shift(entry) & 7, entry.id))
            .toList());
  }

  /** The position of an entry's permissions in the mode, or -1. */
  private int shift(Entry entry) {
    return switch (entry.tag) {
      case OWNER -> 6;
      case OWNING_GROUP -> isMinimal() ? 3 : -1;
      case MASK -> 3;
      case OTHER -> 0;
      default -> -1;
    };
  }

  /**
   * Decides the access of a user who does not own the file.
   *
   * @param isMember whether the user is in a group
   * @param wanted a sum of 4 (read), 2 (write) and 1 (execute)
   */
  public boolean allows(int mode, int fileGid, int uid, IntPredicate isMember, int wanted) {
    int mask = mode >> 3 & 7;
    boolean inGroup = false;
    for (Entry entry : entries) {
      boolean granted = (entry.permissions & mask & wanted) == wanted;
      if (entry.tag == USER && entry.id == uid) {
        return granted;
      }
      if ((entry.tag == OWNING_GROUP && isMember.test(fileGid))
          || (entry.tag == GROUP && isMember.test(entry.id))) {
        if (granted) {
          return true;
        }
        inGroup = true;
      }
    }
    return !inGroup && (mode & wanted) == wanted;
  }
}
