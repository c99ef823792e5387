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

  /**
   * Each line has a package below {@code dev.ashlar.master}, and its files that name an old level.
   * {@code OldBackups} is the one file outside the state machine: it describes a restore.
   */
  private static final String ALLOWED =
      """
      backup: OldBackups
      state: BackupCommands ClusterCommands HistoryTable MetadataState Sessions
      state.access: AttributeRules CommandGuard EntryRules Grants Location Permissions
      state.content: BlockCommands Cloning Commits ContentChanges ExtentCommands ExtentEdits
      state.content: FileContents FileNamer Holds PackSteps Parts
      state.extent: ExtentView Reclamation
      state.migration: ChunkExtension FixedChunkStaging Level1 OldCommits
      state.namespace: Acls Attributes DirectoryEntries Namespace
      state.object: ArchiveGuard BucketTable KeyPath ObjectCommands ObjectLocks ObjectWrite
      state.object: Supersession VersionChain
      state.posix: ChangeLog Delegations LeaseGrace LockTable PosixCommands
      state.table: Changes ChunkChanges ClusterHeader CopyOnWrite FileMapChanges Inodes OldLevel
      state.table: Policies ReadMeter Refusal UsageUpdate
      state.tree: DirectorySettings Limit LinkedFiles PendingCharges ProtectionGuard QuotaUse
      state.tree: Quotas ReceiveFence ReplicaGuard ReplicaRoles SafetySnapshots Schedules
      state.tree: SnapshotFence StoreGuard StoreNames TreeGuard Upload
      """;

  @Test
  void onlyTheListedFilesNameAnOldLevel() throws IOException {
    Set<String> allowed = new TreeSet<>();
    for (String line : ALLOWED.lines().toList()) {
      String[] words = line.split(":? ", -1);
      for (int i = 1; i < words.length; i++) {
        allowed.add("dev.ashlar.master." + words[0] + "." + words[i]);
      }
    }
    Set<String> found = classesThatNameOne();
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
