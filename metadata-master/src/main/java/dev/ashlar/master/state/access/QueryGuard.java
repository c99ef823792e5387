package dev.ashlar.master.state.access;

import dev.ashlar.master.state.attribute.Attributes;
import dev.ashlar.master.state.lookup.NamespaceQueries;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.PathWalk;
import dev.ashlar.master.state.table.QueryLimits;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.InodeRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.PosixReply;
import dev.ashlar.protocol.message.PosixRequest;
import dev.ashlar.protocol.message.SecurityRequest;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.TreeSet;
import java.util.stream.Stream;

/** Answers a restricted caller's queries about names and attributes over one read transaction. */
public final class QueryGuard {
  private final Tables t;
  private final NamespaceQueries queries;
  private final Caller caller;
  private final Permissions permissions;

  public QueryGuard(Tables t, Caller caller) {
    this.caller = caller;
    this.t = t;
    queries = new NamespaceQueries(t);
    permissions = new Permissions(t, caller);
  }

  /** A query that is not listed is denied. Errors are {@link Refusal}s. */
  public MasterReply answer(MasterRequest query) {
    return switch (query) {
      case MasterRequest.Resolve m -> resolve(m.path(), m.followLast());
      case MasterRequest.Lookup m -> new MasterReply.AttrReply(lookup(m));
      case MasterRequest.GetAttr m -> new MasterReply.AttrReply(attr(m.inode()));
      case MasterRequest.ReadDir m -> readDir(m);
      case SecurityRequest.CheckAccess m -> {
        permissions.require(m.inode(), m.rights());
        yield new MasterReply.Done();
      }
      case MasterRequest.ReadLink m ->
          new MasterReply.Text(queries.readLink(attr(m.inode()).inode()));
      case MasterRequest.GetXattr m -> new MasterReply.Bytes(xattr(m));
      case MasterRequest.ListXattrs m -> {
        InodeRow row = permissions.visible(m.inode());
        yield new MasterReply.Names(
            queries.xattrs(m.inode()).stream().filter(name -> showsXattr(row, name)).toList());
      }
      default ->
          throw permissions.denied(
              query.getClass().getSimpleName(),
              "this needs credentials without a uid, path or volume");
    };
  }

  public MasterReply.Resolved resolve(String path, boolean followLast) {
    return new PathWalk(t, path, followLast, permissions::requireLookup).walk();
  }

  public Attr attr(long inode) {
    return permissions.visible(inode).attr();
  }

  public Attr lookup(MasterRequest.Lookup m) {
    InodeRow directory = permissions.directory(m.parent());
    if (!m.name().equals(".") && !m.name().equals("..")) {
      permissions.requireLookup(directory, m.name());
    }
    return queries.lookup(m.parent(), m.name());
  }

  private byte[] xattr(MasterRequest.GetXattr m) {
    if (!showsXattr(permissions.visible(m.inode()), m.name())) {
      throw Attributes.noAttribute(t, m.inode(), m.name());
    }
    if (Stream.of("system.", "security.", Attributes.POLICY).noneMatch(m.name()::startsWith)) {
      permissions.requireRead(m.inode());
    }
    return queries.xattr(m.inode(), m.name());
  }

  private boolean showsXattr(InodeRow row, String name) {
    return name.equals(Attributes.POLICY)
        || (permissions.isInScope(row) && (caller.uid() == 0 || !name.startsWith("trusted.")));
  }

  /** A listing includes attributes, so it needs search permission too. */
  private boolean isListable(long directory) {
    return permissions.allows(directory, Mode.READ | Mode.SEARCH);
  }

  private MasterReply.Entries readDir(MasterRequest.ReadDir m) {
    InodeRow directory = permissions.directory(m.inode());
    if (isListable(m.inode())) {
      return queries.readDir(m.inode(), m.after(), m.limit());
    }
    List<String> prefixes = permissions.scope().entryPrefixes(permissions.locate(directory).path());
    if (prefixes.isEmpty()) {
      throw permissions.denied(directory, "listing needs read and search permission");
    }
    return visibleEntries(
        directory, prefixes, m.after(), Math.clamp(m.limit(), 1, QueryLimits.MAX_ENTRIES));
  }

  private MasterReply.Entries visibleEntries(
      InodeRow directory, List<String> prefixes, String after, int limit) {
    long inode = directory.attr().inode();
    TreeSet<byte[]> keys = new TreeSet<>(Arrays::compareUnsigned);
    for (String prefix : prefixes) {
      Inodes.validName(t, prefix);
      keys.addAll(t.keys(Table.ENTRIES.key(inode, prefix), Integer.MAX_VALUE));
    }
    List<MasterReply.Entry> entries = new ArrayList<>();
    for (byte[] key : keys.tailSet(Table.ENTRIES.key(inode, after), false)) {
      String name = Keys.name(key, 1);
      if (permissions.isVisible(permissions.locate(directory, name))) {
        if (entries.size() == limit) {
          return new MasterReply.Entries(entries, true);
        }
        entries.add(new MasterReply.Entry(name, queries.lookup(inode, name)));
      }
    }
    return new MasterReply.Entries(entries, false);
  }

  /** Checks and filters the answer to a long poll. */
  public MasterReply filter(PosixRequest poll, MasterReply reply) {
    switch (poll) {
      case PosixRequest.AwaitRecalls _, PosixRequest.AwaitLease _ -> {} // see SessionOwners
      case PosixRequest.TestLock m -> {
        if (t.inode(m.key().inode()) != null) {
          permissions.requireUse(m.key().inode(), Permissions.STAT);
        }
      }
      case PosixRequest.ReadChanges m -> {
        if (m.position() == PosixRequest.ReadChanges.NOW) {
          permissions.require(m.inode(), Permissions.STAT);
        }
        PosixReply.ChangePage page = (PosixReply.ChangePage) reply;
        return new PosixReply.ChangePage(
            page.changes().stream().flatMap(change -> visibleChange(change).stream()).toList(),
            page.next(),
            page.gap(),
            page.more());
      }
    }
    return reply;
  }

  /** The log has no past modes, so a user sees changes in directories that it can list now. */
  private Optional<PosixReply.LoggedChange> visibleChange(PosixReply.LoggedChange change) {
    Scope scope = permissions.scope();
    boolean inside = scope.contains(change.path());
    if (scope.isVolumeFile(change.path())
        || (inside && (caller.uid() == 0 || change.path().equals(caller.path())))) {
      return Optional.of(change);
    }
    PosixReply.EntryChange entry = change.entry();
    return inside && isListable(entry.parent())
        ? Optional.of(
            new PosixReply.LoggedChange(
                entry, Inodes.path(t, entry.parent(), entry.name()), change.timeNs()))
        : Optional.empty();
  }
}
