package dev.ashlar.master.state.lookup;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.master.state.attribute.Acls;
import dev.ashlar.master.state.attribute.Attributes;
import dev.ashlar.master.state.bucket.BucketTable;
import dev.ashlar.master.state.extent.ExtentView;
import dev.ashlar.master.state.table.ExtentRows.FileMap;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.PathWalk;
import dev.ashlar.master.state.table.QueryLimits;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.master.state.table.Tables.Found;
import dev.ashlar.protocol.Acl;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FileNames;
import dev.ashlar.protocol.SnapshotIds;
import dev.ashlar.protocol.internal.names.BucketXattrs;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.NodeReply;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.ObjectLock;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/**
 * Queries about paths, directories and attributes, over one read transaction. For a linearizable
 * answer, open the transaction after the read barrier. Errors are {@link Refusal}s. Cheap to
 * create; not thread-safe.
 */
public record NamespaceQueries(Tables t) {
  public MasterReply.Resolved resolve(String path, boolean followLast) {
    return new PathWalk(t, path, followLast).walk();
  }

  /** Looks up a name in a directory, including "." and "..". */
  public Attr lookup(long parent, String name) {
    InodeRow directory = Inodes.directory(t, parent);
    return switch (name) {
      case "." -> directory.attr();
      case ".." ->
          directory.parent() == 0
              ? directory.attr()
              : Inodes.existing(t, directory.parent()).attr();
      default -> {
        Inodes.validName(t, name);
        yield Inodes.existing(t, Inodes.entry(t, parent, name).inode()).attr();
      }
    };
  }

  public Attr attr(long inode) {
    return Inodes.existing(t, inode).attr();
  }

  /** The last attributes of a deleted file whose extents still exist. */
  public Attr deletedAttr(long inode) {
    Attr last = t.get(Attr.class, Table.DELETED_ATTRS.key(inode));
    if (last == null) {
      throw new Refusal(ErrorCode.NOT_FOUND, "inode " + inode + ": no such deleted file");
    }
    return last;
  }

  /** Empty if the inode has changed or was deleted since it had these attributes. */
  public Optional<NodeReply.Details> details(Attr shown) {
    InodeRow row = t.inode(shown.inode());
    if (row == null || row.attr().version() != shown.version() || t.isBeingEdited(shown.inode())) {
      return Optional.empty();
    }
    if (SnapshotIds.isFrozen(shown.inode()) && shown.type() == FileType.FILE) {
      return Optional.of(details(shown, new ExtentView(t).usage(shown).allocatedBytes()));
    }
    FileMap map = shown.size() == 0 || shown.isDirectory() ? null : t.fileMap(shown.inode());
    long allocated = map == null ? 0 : map.totals().bytes();
    boolean sparse = allocated < shown.size() && shown.type() == FileType.FILE;
    return Optional.of(details(shown, sparse ? allocated : shown.size()));
  }

  private NodeReply.Details details(Attr attr, long allocatedBytes) {
    return new NodeReply.Details(
        attr.inode(),
        attr.version(),
        allocatedBytes,
        !t.keys(Table.XATTRS.key(attr.inode()), 1).isEmpty());
  }

  public MasterReply.Entries readDir(long inode, String after, int limit) {
    Inodes.directory(t, inode);
    QueryLimits.require(limit, QueryLimits.MAX_ENTRIES);
    if (!after.isEmpty()) {
      Inodes.validName(t, after);
    }
    byte[] prefix = Table.ENTRIES.key(inode);
    byte[] from = after.isEmpty() ? prefix : Keys.next(Table.ENTRIES.key(inode, after));
    List<Found<EntryRow>> page = t.page(EntryRow.class, prefix, from, limit + 1);
    List<MasterReply.Entry> entries = new ArrayList<>();
    for (Found<EntryRow> f : page.subList(0, Math.min(limit, page.size()))) {
      entries.add(
          new MasterReply.Entry(Keys.name(f.key(), 1), Inodes.existing(t, f.row().inode()).attr()));
    }
    return new MasterReply.Entries(entries, page.size() > limit);
  }

  public String readLink(long inode) {
    InodeRow row = Inodes.existing(t, inode);
    if (row.attr().type() != FileType.SYMLINK) {
      throw new Refusal(ErrorCode.INVALID, Inodes.path(t, inode) + ": is not a symbolic link");
    }
    return row.target();
  }

  /**
   * Reads an extended attribute. {@code ashlar.policy} is readable on files as well as directories.
   */
  public byte[] xattr(long inode, String name) {
    InodeRow row = Inodes.existing(t, inode);
    Acl acl = name.equals(Acl.ACCESS) ? Acls.find(t, inode, name) : null;
    if (acl != null) {
      return acl.withMode(row.attr().mode()).toBytes();
    }
    if (name.equals(ObjectLock.XATTR)
        && row.attr().isDirectory()
        && BucketTable.mayHaveLocks(t, inode)) {
      return Objects.requireNonNullElse(t.bytes(Inodes.xattrKey(inode, name)), new byte[0]);
    }
    byte[] value =
        name.equals(Attributes.POLICY)
            ? row.attr().policy().isEmpty() ? null : row.attr().policy().getBytes(UTF_8)
            : name.isEmpty() || FileNames.toBytes(name).length > Keys.MAX_NAME_BYTES
                ? null
                : t.bytes(Inodes.xattrKey(inode, name));
    if (value == null) {
      throw Attributes.noAttribute(t, inode, name);
    }
    return value;
  }

  /**
   * Lists the extended attributes. A file's reserved ones are omitted because they cannot be set
   * this way, which would break tools that copy all listed attributes.
   */
  public List<String> xattrs(long inode) {
    InodeRow row = Inodes.existing(t, inode);
    List<String> names = new ArrayList<>();
    if (row.attr().isDirectory() && !row.attr().policy().isEmpty()) {
      names.add(Attributes.POLICY);
    }
    t.keys(Table.XATTRS.key(inode), Integer.MAX_VALUE).forEach(k -> names.add(Keys.name(k, 1)));
    names.removeAll(BucketXattrs.UNLISTED);
    names.remove(ObjectCommand.CONTENT_VERSION);
    return names;
  }
}
