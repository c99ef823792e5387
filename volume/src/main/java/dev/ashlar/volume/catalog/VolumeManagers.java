package dev.ashlar.volume.catalog;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.text.ShellWords;
import java.nio.charset.StandardCharsets;
import java.util.regex.Pattern;

/**
 * Records which program manages a volume, so that several can share a cluster without removing each
 * other's volumes. It prevents mistakes, and is no access control. Thread-safe.
 */
public final class VolumeManagers {
  private static final Pattern SYNTAX = Pattern.compile("[\\w.:/+@-]{1,200}");

  private final Catalog catalog;

  public VolumeManagers(Catalog catalog) {
    this.catalog = catalog;
  }

  /** Fails with INVALID unless a text can name a manager. */
  public static void check(String manager) throws AshlarException {
    if (!SYNTAX.matcher(manager).matches()) {
      throw new AshlarException(
          ErrorCode.INVALID,
          "The name of a manager has 1 to 200 ASCII letters, digits and _ . : / + @ -");
    }
  }

  /** Assigns a volume that has no manager. Fails with PERMISSION if it has another. */
  public void assign(VolumeRef name, long inode, String manager) throws AshlarException {
    check(manager);
    byte[] value = manager.getBytes(StandardCharsets.UTF_8);
    if (catalog.attribute(inode, Catalog.MANAGER).isEmpty()) {
      Calls.attempt(
          () -> catalog.fs.setxattr(inode, Catalog.MANAGER, value, true, false), ErrorCode.EXISTS);
    }
    require(name, inode, manager);
  }

  /** Fails with PERMISSION unless a volume is assigned to this manager. */
  public void require(VolumeRef name, long inode, String manager) throws AshlarException {
    String present = catalog.attribute(inode, Catalog.MANAGER).orElse("");
    if (present.isEmpty()) {
      throw new AshlarException(
          ErrorCode.PERMISSION,
          "%s has no manager, so another program may use it. If it belongs to this one, run %s"
              .formatted(
                  name.title(), ShellWords.command("ashlar volume assign %s %s", name, manager)));
    }
    if (!present.equals(manager)) {
      throw new AshlarException(
          ErrorCode.PERMISSION,
          "%s is managed by %s, not by %s. If that no longer uses it, run %s"
              .formatted(
                  name.title(),
                  present,
                  manager,
                  ShellWords.command("ashlar volume unassign %s", name)));
    }
  }

  public void unassign(VolumeRef name) throws AshlarException {
    catalog.removeAttribute(catalog.get(name).inode(), Catalog.MANAGER);
  }
}
