package dev.ashlar.master.query;

import dev.ashlar.master.state.bucket.KeyPath;
import dev.ashlar.master.state.bucket.VersionChain;
import dev.ashlar.master.state.lease.DelegationTable;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.PathWalk;
import dev.ashlar.master.state.table.QueryLimits;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.FileNames;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.ObjectRequest;
import dev.ashlar.protocol.message.ObjectVersion;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;

/** Finds the delegations whose uncommitted operations could change the answer to a query. */
public final class QueryTargets {
  private final Tables t;
  private final long client;
  private final Map<Long, DelegationTable.Row> found = new TreeMap<>();

  private QueryTargets(Tables t, long client) {
    this.t = t;
    this.client = client;
  }

  /** The delegations of other clients than {@code client}, which is 0 if the sender is unknown. */
  public static List<DelegationTable.Row> delegations(
      Tables t, long client, Consumer<QueryTargets> declared) {
    QueryTargets targets = new QueryTargets(t, client);
    if (DelegationTable.any(t)) {
      declared.accept(targets);
    }
    return List.copyOf(targets.found.values());
  }

  public void inode(long inode) {
    DelegationTable.covering(t, inode)
        .filter(row -> row.client() != client)
        .ifPresent(row -> found.put(row.end(), row));
  }

  public void tree(long directory) {
    if (directory != 0) {
      inode(directory);
      DelegationTable.below(t, List.of(directory)).forEach(row -> found.put(row.end(), row));
    }
  }

  public void entry(long parent, String name) {
    inode(parent);
    EntryRow entry = Inodes.entryIfValid(t, parent, name);
    if (entry != null) {
      inode(entry.inode());
    }
  }

  public void entries(MasterRequest.ReadDir m) {
    inode(m.inode());
    if (FileNames.toBytes(m.after()).length <= Keys.MAX_NAME_BYTES) {
      byte[] from = Keys.next(Table.ENTRIES.key(m.inode(), m.after()));
      int limit = Math.min(m.limit(), QueryLimits.MAX_ENTRIES);
      t.rows(EntryRow.class, Table.ENTRIES.key(m.inode()), from, limit).stream()
          .filter(entry -> entry.type() == FileType.DIRECTORY)
          .forEach(entry -> inode(entry.inode()));
    }
  }

  public void key(ObjectRequest.Find m) {
    long bucket = KeyPath.bucket(t, m, this::inode);
    if (bucket != 0) {
      VersionChain.inodes(t, bucket, m.key()).forEach(attr -> inode(attr.inode()));
    }
  }

  public void objects(ObjectRequest.ListObjects m) {
    tree(KeyPath.of(t, m.bucket(), m.directoryKey()).deepestDirectory());
  }

  public void versions(ObjectRequest.ListObjects m) {
    objects(m);
    Attr archive = KeyPath.of(t, m.bucket(), ObjectVersion.DIRECTORY + "/").target();
    if (archive != null) {
      tree(archive.inode());
    }
  }

  public void path(String path, boolean followLast) {
    try {
      inode(
          new PathWalk(t, path, followLast, (directory, _) -> inode(directory.attr().inode()))
              .walk()
              .attr()
              .inode());
    } catch (Refusal refusal) {
      // The query itself reports this, unless a directory on the way is delegated.
    }
  }
}
