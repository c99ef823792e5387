package dev.ashlar.client.nio;

import dev.ashlar.client.AttrChange;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.GroupPrincipal;
import java.nio.file.attribute.UserPrincipal;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;

/** Access to attributes by text, such as "posix:size,permissions". */
record NamedAttributes(String view, String names) {
  static NamedAttributes parse(String text) {
    int colon = text.indexOf(':');
    return new NamedAttributes(
        colon < 0 ? "basic" : text.substring(0, colon), text.substring(colon + 1));
  }

  Map<String, Object> read(ClusterPath path, boolean follow) throws IOException {
    boolean user = view.equals("user");
    UserView xattrs = new UserView(path, follow);
    Map<String, Object> all = user ? Map.of() : standard(path, follow);
    Map<String, Object> selected = new HashMap<>();
    for (String name : names.split(",", -1)) {
      if (name.equals("*")) {
        selected.putAll(user ? xattrs.readAll() : all);
      } else {
        Object value = user ? xattrs.value(name) : all.get(name);
        if (value == null) {
          throw new IllegalArgumentException("Unknown attribute " + view + ":" + name);
        }
        selected.put(name, value);
      }
    }
    return selected;
  }

  private Map<String, Object> standard(ClusterPath path, boolean follow) throws IOException {
    if (!PosixView.NAMES.containsValue(view)) {
      throw Errors.unsupported("the attribute view " + view);
    }
    Attributes file = Attributes.read(path, follow);
    if (view.equals("owner")) {
      return Map.of("owner", file.owner());
    }
    Map<String, Object> all = new HashMap<>();
    all.put("lastModifiedTime", file.lastModifiedTime());
    all.put("lastAccessTime", file.lastAccessTime());
    all.put("creationTime", file.creationTime());
    all.put("size", file.size());
    all.put("isRegularFile", file.isRegularFile());
    all.put("isDirectory", file.isDirectory());
    all.put("isSymbolicLink", file.isSymbolicLink());
    all.put("isOther", file.isOther());
    all.put("fileKey", file.fileKey());
    if (view.equals("posix")) {
      all.put("owner", file.owner());
      all.put("group", file.group());
      all.put("permissions", file.permissions());
    }
    return all;
  }

  void write(ClusterPath path, boolean follow, Object value) throws IOException {
    if (view.equals("user")) {
      new UserView(path, follow)
          .write(
              names, value instanceof byte[] bytes ? ByteBuffer.wrap(bytes) : (ByteBuffer) value);
      return;
    }
    var _ = read(path, follow); // refuses names that the view does not have
    PosixView posix = new PosixView(view, path, follow);
    switch (names) {
      case "lastModifiedTime" -> posix.setTimes((FileTime) value, null, null);
      case "lastAccessTime" -> posix.setTimes(null, (FileTime) value, null);
      case "creationTime" -> posix.setTimes(null, null, (FileTime) value);
      case "owner" -> posix.setOwner((UserPrincipal) value);
      case "group" -> posix.setGroup((GroupPrincipal) value);
      case "permissions" -> posix.change(AttrChange.NONE.mode(Permissions.mode((Set<?>) value)));
      default -> throw new IllegalArgumentException("The attribute " + names + " cannot be set");
    }
  }
}
