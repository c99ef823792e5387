package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs of sync and rm that delete by mistake, and the safety snapshots that undo them. */
@Tag("extended")
class SyncSlipTest extends SyncFixture {
  private static final Pattern UNDO = Pattern.compile("ashlar (snapshot restore [^\\r\\n]*)");

  private void storeDocuments() {
    sh(
        "mkdir source/documents photos empty; for i in {10..49}; do echo $i >source/documents/$i; done");
    sh("echo cat >photos/cat; ln source/documents/{10,link}; touch source/top");
    run("sync DIR/source :REMOTE");
  }

  private void undo(String output) {
    restore(output);
    assertRestored();
  }

  private String restore(String output) {
    Matcher command = UNDO.matcher(output);
    assertTrue(command.find(), output);
    return run(command.group(1));
  }

  private void assertRestored() {
    run("sync :REMOTE DIR/actual --delete");
    assertSameTrees("source/documents", "actual/documents");
    assertEquals(sh("ls -A source"), sh("ls -A actual"));
  }

  private int safetySnapshots() throws AshlarException {
    return fs.snapshots().safetySnapshots(fs.resolve(remote).attr().inode()).size();
  }

  @Test
  void everyKindOfSlipIsUndoneByThePrintedCommand() {
    storeDocuments();
    sh(
        "cp -a source rotten; cd rotten/documents; for i in *; do echo xx >$i; touch -r ../../source/documents/$i $i; done");
    sh("mkdir older; cp -r rotten/documents older; mkdir file; touch file/documents");
    for (String slip :
        List.of(
            "DIR/photos :REMOTE/ --delete",
            "DIR/empty REMOTE --delete-before",
            "DIR/older :REMOTE",
            "DIR/rotten :REMOTE --checksum",
            "DIR/file/documents :REMOTE --delete")) {
      undo(run("sync " + slip));
    }
  }

  /** The quota makes the restore estimate its result first. */
  @Test
  void undoNeedsFewRequestsForEachFile() {
    int files = 200;
    sh("mkdir -p {source,other}/documents");
    sh(
        "for i in {1..%d}; do echo $i | tee source/documents/{deleted,replaced}$i; echo other | tee other/documents/{added,replaced}$i; done"
            .formatted(files));
    run("sync DIR/source :REMOTE");
    run("quota set REMOTE --bytes 1g");
    String output = run("sync DIR/other :REMOTE --delete");
    operations.clear();
    restore(output);
    Map<String, Long> requests =
        operations.stream()
            .collect(Collectors.groupingBy(name -> name, TreeMap::new, Collectors.counting()));

    assertRestored();
    // These would be sent one after the other.
    for (String kind : List.of("LocateFiles", "GetAttr")) {
      assertTrue(requests.getOrDefault(kind, 0L) < files / 2, requests::toString);
    }
    // Each removal looks up its name, and each update lists the attributes of both sides.
    assertTrue(requests.getOrDefault("Lookup", 0L) < files + files / 2, requests::toString);
    assertTrue(requests.getOrDefault("ListXattrs", 0L) < 3 * files + files / 2, requests::toString);
  }

  @Test
  void smallUpdateDryRunAndOptionTakeNoSnapshot() throws IOException {
    storeDocuments();
    sh("echo changed >>source/documents/12; mkdir source/new; touch source/new/{1..50}");
    assertFalse(run("sync DIR/source :REMOTE --delete").contains("snapshot"));
    sh("echo 1 >source/documents/13; echo documents/13 >list");
    run("sync DIR/source :REMOTE --files-from DIR/list");
    run("sync DIR/empty :REMOTE --delete --dry-run");
    assertEquals(1, attempt("sync DIR/empty :REMOTE --delete --max-delete 5").exit());
    assertEquals("", attempt("sync DIR/empty :REMOTE --delete --no-snapshot").err());
    assertEquals(0, safetySnapshots());
  }

  @Test
  void runThatOutgrowsItsBacklogIsProtectedUntilItsImpactIsKnown() throws IOException {
    storeDocuments();
    String sync = "JAVA_TOOL_OPTIONS=-Dashlar.sync.backlog=3 " + program("sync") + " ";
    sh("touch source/{1..9}; mkdir -p source/new/a/b; " + sync + "source :" + remote);
    assertEquals(0, safetySnapshots());
    undo(sh("touch photos/new{1..9}; " + sync + "photos :" + remote + " --delete 2>&1"));
  }

  @Test
  void safetySnapshotKeepsNoDirectoryFromBeingRemoved() throws IOException {
    storeDocuments();
    assertTrue(
        run("sync DIR/empty :REMOTE/documents --delete --json")
            .contains("\"snapshot\":\"" + remote + "/documents@before-sync-"));
    assertTrue(run("snapshot list REMOTE/documents").contains("expires"));
    assertEquals(List.of(), fs.snapshots().list(fs.resolve(remote + "/documents").attr().inode()));
    run("sync DIR/photos :REMOTE --delete");
    assertEquals(1, safetySnapshots());
    run("rm -r --no-snapshot REMOTE");
    assertFalse(run("snapshot list").contains(remote + "@"));
  }

  @Test
  void undoSaysThatThePreviousStateExpires() {
    storeDocuments();
    String output = restore(run("rm -r --snapshot REMOTE/documents"));
    assertTrue(output.contains("it expires in a week"), output);
  }

  @Test
  void recursiveRemovalCanBeUndone() throws IOException {
    storeDocuments();
    assertEquals("", run("rm -r --no-snapshot REMOTE/top"));
    assertEquals(0, safetySnapshots());
    run("sync DIR/source :REMOTE");
    undo(run("rm -r REMOTE/documents"));
    run("volume create slip 1m");
    String output = run("rm -r REMOTE"); // the restore has left no ordinary snapshot
    run("fsck");
    undo(output);
    assertTrue(attempt("rm /.volumes/slip").err().contains("ashlar volume rm"));
    run("volume info slip");
  }

  @Test
  void smallestDeletionCanBeUndoneWithTheModeOfItsDirectory() {
    storeDocuments();
    sh("chmod 751 source; cp -a source fewer; rm fewer/documents/11; chmod 700 fewer");
    run("sync DIR/source :REMOTE");
    undo(run("sync DIR/fewer :REMOTE --delete"));
    assertEquals("751\n", sh("stat -c %a actual"));
  }

  @Test
  void directoryWithEntriesOfItsOwnIsNotOpened() throws IOException {
    sh("mkdir -p {source,private}/sub; touch source/file private/sub/secret");
    sh("chmod 755 source {source,private}/sub; chmod 700 private");
    run("sync DIR/private :REMOTE");
    run("sync DIR/source :REMOTE/open");
    run("sync :REMOTE/open DIR/private");
    assertEquals("700\n", sh("stat -c %a private"));
    for (String options : List.of("", " --delete --exclude secret", " --delete")) {
      run("sync DIR/source :REMOTE" + options);
      int mode = fs.resolve(remote).attr().mode() & 0777;
      assertEquals(options.equals(" --delete") ? 0755 : 0700, mode, options);
    }
  }

  @Test
  void scriptCannotDestroyMostOfALocalDirectory() {
    storeDocuments();
    sh("cp -a source expected; cp -r source other; touch -d 2001-01-01 other/documents/*");
    run("sync DIR/photos :REMOTE/photos");
    run("sync DIR/other :REMOTE/older");
    sh("touch -d tomorrow other/documents/*");
    run("sync DIR/other :REMOTE/newer");
    for (String slip : List.of("photos --delete", "photos --delete-before", "older", "newer")) {
      CommandRun refused = attempt("sync :REMOTE/" + slip + " DIR/source");
      assertEquals(1, refused.exit(), slip);
      assertTrue(refused.err().contains("--yes"), refused::err);
      assertSameTrees("expected", "source");
    }
    String early = "JAVA_TOOL_OPTIONS=-Dashlar.sync.backlog=3 " + program("sync");
    sh("! " + early + " :" + remote + "/older source");
    assertTrue(
        Integer.parseInt(sh("find source -type f -newermt 2002-01-01 | wc -l").strip()) > 20);

    run("sync :REMOTE/photos DIR/source --delete --yes");
    sh("echo dog >photos/cat; touch -d tomorrow photos/cat");
    run("sync DIR/photos :REMOTE/photos");
    run("sync :REMOTE/photos DIR/source"); // an ordinary update
    assertSameTrees("photos", "source");
  }

  @Test
  void privateDirectoryIsClosedBeforeItGetsFiles() throws IOException {
    run("sync DIR/source :REMOTE");
    sh("echo secret >source/file; chmod 700 source");
    Set<String> earlier = ConcurrentHashMap.newKeySet();
    Set<String> beforeCommit = ConcurrentHashMap.newKeySet();
    afterOperation =
        operation -> {
          earlier.add(operation);
          if (operation.equals("CommitFiles") && beforeCommit.isEmpty()) {
            beforeCommit.addAll(earlier);
          }
        };
    run("sync DIR/source :REMOTE");
    afterOperation = _ -> {};
    assertTrue(beforeCommit.contains("SetAttr"), beforeCommit::toString);
  }

  @Test
  void twoSlipsInARowAreBothUndone() throws IOException {
    storeDocuments();
    String first = run("rm -r REMOTE/documents");
    String second = run("rm -r REMOTE");
    run("fsck");
    assertTrue(run("snapshot list").contains(remote + "@before-rm-"));
    restore(second);
    undo(first);
    run(first.replaceFirst("(?s).*snapshot restore (\\S+).*", "snapshot rm $1"));
    assertFalse(run("snapshot list").contains(remote + "@before-rm-"));
  }

  @Test
  void pausedCommandSparesTheNewOwnerOfAName() throws IOException {
    for (String command : List.of("rm -r REMOTE/top", "sync DIR/empty :REMOTE --delete")) {
      sh("mkdir -p empty; touch source/top");
      run("sync DIR/source :REMOTE");
      afterOperation =
          operation -> {
            if (operation.equals("CreateSafetySnapshot")) {
              afterOperation = _ -> {};
              run("put - REMOTE/top");
            }
          };
      assertEquals(1, attempt(command).exit(), command);
      assertEquals(1, fs.resolve(remote + "/top").attr().size());
    }
  }

  @Test
  void personIsAskedBeforeMostOfTheDestinationGoes() throws IOException {
    storeDocuments();
    sh("cp -a source expected");
    String ask =
        "echo %s | JAVA_TOOL_OPTIONS=-Dashlar.tty.err=true script -qec '"
            + program("sync")
            + " %s --delete' /dev/null; echo exit $?";
    String declined = sh("set +e; " + ask.formatted("n", "photos :" + remote));
    assertTrue(declined.contains(remote + "/documents/"), declined);
    assertTrue(declined.contains("nothing was changed") && declined.endsWith("exit 1\n"), declined);
    assertEquals("documents\ntop\n", run("ls REMOTE"));
    assertEquals(0, safetySnapshots());

    undo(sh(ask.formatted("y", "photos :" + remote)));
    run("sync DIR/empty REMOTE/empty");
    String swapped = sh("set +e; " + ask.formatted("n", ":" + remote + "/empty source"));
    assertTrue(swapped.contains("cannot be undone") && swapped.endsWith("exit 1\n"), swapped);
    assertSameTrees("expected", "source");
  }

  @Test
  void userUndoesTheSlipsThatOthersCannotRead() throws IOException {
    storeDocuments();
    try (InProcessCluster secure =
        new InProcessCluster(Files.createDirectory(dir.resolve("secure")), 1, 3).empty()) {
      secure.secure();
      secure.start();
      String admin =
          " --cluster "
              + secure.address()
              + " --credentials "
              + secure.issueDirectory(PeerIdentity.of("admin", IdentityRole.ADMIN));
      String user =
          " --cluster "
              + secure.address()
              + " --credentials "
              + secure.issueDirectory(
                  PeerIdentity.of("anna", IdentityRole.CLIENT).withUser(1000, 1000));
      run("chmod 777 /" + admin);
      run("sync DIR/source :/anna" + user);
      String other =
          " --cluster "
              + secure.address()
              + " --credentials "
              + secure.issueDirectory(
                  PeerIdentity.of("bob", IdentityRole.CLIENT).withUser(1001, 1000));
      sh(
          "cp -a source rotten; cd rotten/documents; for i in *; do echo xx >$i; touch -r ../../source/documents/$i $i; done");
      sh("ln -s 11 source/documents/symbolic; chmod 444 source/documents/12");
      run("sync DIR/source :/anna" + user);
      for (String slip :
          List.of(
              "rm -r /anna/documents",
              "sync DIR/photos :/anna --delete",
              "sync DIR/rotten :/anna --checksum")) {
        String output = run(slip + user);
        String file =
            output.replaceFirst(
                "(?s).*restore /anna@([\\w-]+).*", "/anna/.snapshots/$1/documents/11");
        assertEquals("11\n", run("cat " + file + user));
        assertTrue(attempt("cat " + file + other).err().contains("permission denied"));
        restore(output);
        run("sync :/anna DIR/actual --delete --checksum --yes" + user);
        assertEquals("", sh("diff -r --no-dereference source actual"));
        assertEquals("444 1\n644 2\n", sh("stat -c '%a %h' actual/documents/{12,link}"));
      }
      run("sync DIR/photos :/anna --delete" + user);
      Matcher command = UNDO.matcher(run("sync DIR/empty :/anna --delete" + admin));
      assertTrue(command.find());
      run(command.group(1));
      assertEquals("cat\n", run("cat /anna/cat" + user));
    }
  }

  @Test
  void safetySnapshotGivesWayToItsOwnRunOnlyWithYes() throws IOException {
    try (InProcessCluster small =
        new InProcessCluster(Files.createDirectory(dir.resolve("small")), 1, 3).empty()) {
      small.diskBytes(96 << 20);
      small.start();
      long each;
      try (AshlarFileSystem files = small.connect()) {
        InProcessCluster.await("the disks", () -> files.admin().space("").usableFreeBytes() > 0);
        each = files.admin().space("").usableFreeBytes() * 6 / 10 / 16;
      }
      sh(
          "mkdir other; for i in {1..16}; do head -c %d /dev/urandom >source/$i; ln source/$i other/new$i; done"
              .formatted(each));
      run("sync DIR/source :/data --parallel 1 --cluster " + small.address());
      String options = " --parallel 1 --cluster " + small.address();
      String output = run("sync DIR/other :/data --delete-before --yes" + options);
      assertTrue(output.contains("can no longer be undone"), output);

      CommandRun stopped = attempt("sync DIR/source :/data --delete-before" + options);
      assertEquals(1, stopped.exit(), stopped::err);
      assertTrue(stopped.err().contains("ashlar snapshot rm /data@"), stopped::err);
      CommandRun refused = attempt("rm -r /data --cluster " + small.address());
      assertTrue(refused.err().contains("Nothing was removed"), refused::err);
      restore(stopped.err());
      assertEquals(16, run("ls /data --cluster " + small.address()).split("new", -1).length - 1);
    }
  }

  @Test
  void fileCommandsUnderstandTheColon() {
    sh("echo text >source/f");
    run("mkdir :REMOTE");
    run("put DIR/source/f :REMOTE/");
    run("cp :REMOTE/f :REMOTE/g");
    run("get :REMOTE/g DIR/g");
    assertEquals("text\n", sh("cat g"));
    for (String[] wrong :
        new String[][] {
          {"cp DIR/g :REMOTE/h", "ashlar put"},
          {"cp :REMOTE/f DIR/h", "ashlar get"},
          {"put :REMOTE/f DIR", "ashlar get"},
          {"get DIR/g :REMOTE", "ashlar put"}
        }) {
      CommandRun result = attempt(wrong[0]);
      assertEquals(2, result.exit(), result::err);
      assertTrue(result.err().contains(wrong[1]), result::err);
    }
  }
}
