package dev.ashlar.master.state.posix;

import dev.ashlar.master.state.QueryLimits;
import dev.ashlar.master.state.namespace.PathWalk;
import dev.ashlar.master.state.object.KeyPath;
import dev.ashlar.master.state.table.Inodes;
import dev.ashlar.master.state.table.Keys;
import dev.ashlar.master.state.table.Keys.Table;
import dev.ashlar.master.state.table.Refusal;
import dev.ashlar.master.state.table.Rows.EntryRow;
import dev.ashlar.master.state.table.Tables;
import dev.ashlar.protocol.FileNames;
import dev.ashlar.protocol.message.CommittedRequest;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.ObjectRequest;
import dev.ashlar.protocol.message.TreeRequest;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.LongConsumer;
import org.jspecify.annotations.NullMarked;

/** Finds the delegations whose uncommitted operations could change the answer to a query. */
@NullMarked
public final class QueryTargets {
  private QueryTargets() {}

  /** The delegations of other clients than {@code client}, which is 0 if the sender is unknown. */
  public static List<Delegations.Row> delegations(Tables t, long client, Message query) {
    if (!Delegations.any(t)) {
      return List.of();
    }
    Map<Long, Delegations.Row> found = new TreeMap<>();
    LongConsumer visitor =
        inode ->
            Delegations.covering(t, inode)
                .filter(row -> row.client() != client)
                .ifPresent(row -> found.put(row.end(), row));
    visit(t, query, visitor);
    long tree =
        switch (query) {
          case TreeRequest.GetTreeUsage m when m.recall() -> m.directory();
          case ObjectRequest.ListObjects m ->
              KeyPath.of(t, m.bucket(), m.directoryKey()).deepestDirectory();
          case TreeRequest.Compare m -> Math.min(m.from(), m.to());
          default -> 0;
        };
    if (tree != 0) {
      visitor.accept(tree);
      Delegations.below(t, List.of(tree)).forEach(row -> found.put(row.end(), row));
    }
    return List.copyOf(found.values());
  }

  private static void visit(Tables t, Message query, LongConsumer visitor) {
    switch (query) {
      case CommittedRequest m -> visit(t, m.query(), visitor);
      case MasterRequest.Lookup m -> {
        visitor.accept(m.parent());
        EntryRow entry = Inodes.entryIfValid(t, m.parent(), m.name());
        if (entry != null) {
          visitor.accept(entry.inode());
        }
      }
      case MasterRequest.ReadDir m -> {
        visitor.accept(m.inode());
        if (FileNames.toBytes(m.after()).length <= Keys.MAX_NAME_BYTES) {
          t
              .page(
                  EntryRow.class,
                  Table.ENTRIES.key(m.inode()),
                  Keys.next(Table.ENTRIES.key(m.inode(), m.after())),
                  Math.min(m.limit(), QueryLimits.MAX_ENTRIES))
              .stream()
              .map(Tables.Found::row)
              .filter(entry -> entry.type() == FileType.DIRECTORY)
              .forEach(entry -> visitor.accept(entry.inode()));
        }
      }
      case ObjectRequest.Find m -> {
        long bucket = KeyPath.bucket(t, m, visitor);
        if (bucket != 0) {
          KeyPath.of(t, bucket, m.key()).rows().forEach(row -> visitor.accept(row.attr().inode()));
        }
      }
      case MasterRequest.Resolve m -> walk(t, m.path(), m.followLast(), visitor);
      case MasterRequest.Open m -> walk(t, m.path(), m.followLast(), visitor);
      case ExtentRequest.OpenExtents m -> walk(t, m.path(), m.followLast(), visitor);
      case MasterRequest.GetAttr m -> visitor.accept(m.inode());
      case MasterRequest.ReadLink m -> visitor.accept(m.inode());
      case MasterRequest.GetXattr m -> visitor.accept(m.inode());
      case MasterRequest.ListXattrs m -> visitor.accept(m.inode());
      // Readers pin. The compactor does not, and wants the committed map.
      case MasterRequest.GetLayout m when m.client() != 0 -> visitor.accept(m.inode());
      case ExtentRequest.GetExtents m when m.client() != 0 && m.version() == ExtentCommand.LATEST ->
          visitor.accept(m.inode());
      default -> {}
    }
  }

  private static void walk(Tables t, String path, boolean followLast, LongConsumer visitor) {
    try {
      visitor.accept(
          new PathWalk(
                  t, path, followLast, (directory, _) -> visitor.accept(directory.attr().inode()))
              .walk()
              .attr()
              .inode());
    } catch (Refusal refusal) {
      // The query itself reports this, unless a directory on the way is delegated.
    }
  }
}
