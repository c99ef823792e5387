package dev.ashlar.protocol.rpc;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import java.util.Locale;

/** Encodes the greeting that each side sends first, and names roles in messages. */
final class Greeting {
  /**
   * Sent in place of a role to refuse the connection. The only frame that follows gives the reason.
   */
  static final int REFUSING = 0xFF;

  private static final Role[] ROLES = Role.values();

  private Greeting() {}

  @SuppressWarnings("EnumOrdinal") // the order of the enum is the wire format
  static ByteBuf offering(ByteBufAllocator alloc, Role wanted) {
    return encode(alloc, VersionRange.SUPPORTED.encode(), wanted.ordinal());
  }

  @SuppressWarnings("EnumOrdinal")
  static ByteBuf accepting(ByteBufAllocator alloc, int version, Role own) {
    return encode(alloc, version, own.ordinal());
  }

  static ByteBuf refusing(ByteBufAllocator alloc) {
    return encode(alloc, VersionRange.SUPPORTED.encode(), REFUSING);
  }

  private static ByteBuf encode(ByteBufAllocator alloc, int versions, int role) {
    return alloc
        .directBuffer(Frames.GREETING_BYTES)
        .writeInt(Frames.MAGIC)
        .writeShort(versions)
        .writeByte(role);
  }

  /** The role's name for messages, such as "a chunk server". */
  static String name(Role role) {
    return "a " + role.name().toLowerCase(Locale.ROOT).replace('_', ' ');
  }

  /** The same for a role from the wire, which a later version may have added. */
  static String name(int role) {
    return role < ROLES.length ? name(ROLES[role]) : "a process of the unknown role " + role;
  }

  @SuppressWarnings("EnumOrdinal")
  static boolean is(int role, Role wanted) {
    return role == wanted.ordinal();
  }
}
