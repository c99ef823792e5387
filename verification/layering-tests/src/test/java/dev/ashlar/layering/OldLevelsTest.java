package dev.ashlar.layering;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.testing.SourceTree;
import java.io.IOException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/** The running program knows one level. Only the replay of old log entries may name another. */
class OldLevelsTest {
  private static final Pattern OLD_LEVEL = Pattern.compile("\\bOldLevel\\b");

  /** Old levels are the subject of this package, so all its files may name them. */
  private static final String MIGRATION = "dev.ashlar.master.state.migration.";

  /**
   * The other files of the state machine. In each of them, a command that old logs contain gives
   * another result today. Its line names the first level with today's rule.
   *
   * <p>Before you add a file, consider three ways that need no branch: a new command, whose tag
   * keeps it out of older logs; a row in {@code LaterRows}; and {@code Changes.limit}.
   */
  private static final String ALLOWED =
      """
      OldLevel           the constants
      AttributeRules     4: writers drop capabilities; 5 and 6: more attributes need the superuser
      EntryRules         4: any user makes whiteouts; 5: only the owner changes a bucket's archive
      Location           5: the path in a tombstone keeps the name of the uploads directory
      Permissions        4: set-ID bits; 5: closed directories; 6: volume prefixes; 7: stores
      ContentChanges     4: a large change takes several entries
      ExtentEdits        2: a commit edits extents; 4: journaled writes keep their ctime
      FileContents       2: a deleted file keeps its chunks for readers
      FileNamer          5: a commit cannot create directories beyond the greatest depth
      Holds              6: an exclusive lease shares the grace period of its client
      PackSteps          5: a pack takes several entries, and its reply has reasons
      Acls               4: the attributes of ACLs take effect
      Attributes         6: tags keep the age of an object, and the note of a copy can be set
      DirectoryEntries   4: a first name ends a tombstone; 5: folders log their attributes
      Namespace          4: an open file without a name can be linked
      ArchiveGuard       6: file commands cannot change old versions
      BucketTable        5: the attribute for versioning, which any user could set, takes effect
      KeyPath            6: the attribute of a deleted folder takes effect
      ObjectKeys         6: a folder gets a ctime for each change
      ObjectLockCommands 6: folders can be locked, and a lock stores the version's id
      ObjectWrite        5: a replaced object passes on its attributes
      Supersession       6: the id of a locked version, and the end of its writer's lease
      VersionChain       6: ids are unique; 7: the attribute of a merged history takes effect
      ChangeLog          5: one entry logs a bounded amount, and may log a pruned directory
      LeaseGrace         4: invalid lock ranges are refused before an ended lease is
      RowChanges         4: the budget; 5: metered reads, roles, reasons and a clock that goes back
      ClusterHeader      2: the row has a byte for the level
      CopyOnWrite        5: snapshots keep quotas and schedules
      Inodes             4: depth, names that are not UTF-8, and attributes of content; 5: SSDs
      Policies           4: a narrow code stands in; 7: it needs only one parity block
      DirectorySettings  5: a directory with settings needs their rights to be removed
      Limit              6: the stored refusal counts old versions
      LinkedFiles        5: quotas choose the hard link that is charged
      PendingCharges     5: quotas count data without a name
      Upload             5: quotas count the parts of uploads
      ProtectionGuard    6: a locked object can change its policy, and a transfer hide a snapshot
      ReceiveFence       5: no snapshot of an unfinished transfer; 6: fewer names are exempt
      ReplicaRoles       7: a promotion uses up an epoch
      Schedules          5 and 6: the row has more fields
      StoreNames         7: the names of a store's files are reserved
      """;

  @Test
  void onlyTheListedFilesNameAnOldLevel() throws IOException {
    Set<String> allowed = new TreeSet<>();
    ALLOWED.lines().forEach(line -> allowed.add(line.substring(0, line.indexOf(' '))));
    Set<String> found = new TreeSet<>();
    for (String name : classesThatNameOne()) {
      if (!name.startsWith(MIGRATION)) {
        found.add(name.replaceFirst("^dev\\.ashlar\\.master\\.state\\..*\\.", ""));
      }
    }
    assertEquals(
        Set.of(), without(found, allowed), "No cluster serves below FeatureLevel.PREVIOUS");
    assertEquals(Set.of(), without(allowed, found), "Remove these from the list");
  }

  private static Set<String> without(Set<String> all, Set<String> others) {
    Set<String> rest = new TreeSet<>(all);
    rest.removeAll(others);
    return rest;
  }

  private static Set<String> classesThatNameOne() throws IOException {
    Set<String> found = new TreeSet<>();
    Files.walkFileTree(
        SourceTree.ROOT,
        new SimpleFileVisitor<>() {
          @Override
          public FileVisitResult preVisitDirectory(Path directory, BasicFileAttributes attributes) {
            String name = String.valueOf(directory.getFileName());
            return !directory.equals(SourceTree.ROOT)
                    && (name.equals("target") || name.startsWith("."))
                ? FileVisitResult.SKIP_SUBTREE
                : FileVisitResult.CONTINUE;
          }

          @Override
          public FileVisitResult visitFile(Path file, BasicFileAttributes attributes)
              throws IOException {
            String[] parts = file.toString().split("/src/main/java/", -1);
            if (parts.length == 2
                && parts[1].endsWith(".java")
                && OLD_LEVEL.matcher(Files.readString(file)).find()) {
              found.add(parts[1].replace(".java", "").replace('/', '.'));
            }
            return FileVisitResult.CONTINUE;
          }
        });
    return found;
  }
}
