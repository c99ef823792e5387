package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.FutureTask;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** {@code ashlar sync}, and what it shares with put and get. */
@Tag("extended")
class SyncTest extends SyncFixture {
  @Test
  void randomTreesArriveAsWithRsync() throws Exception {
    for (int step = 0; step < STEPS; step++) {
      sh(
          Stream.generate(this::change)
              .limit(25)
              .map(change -> "{ " + change + "; } || true\n")
              .collect(Collectors.joining()));
      String options = " --delete" + (random.nextInt(3) == 0 ? " --exclude=[x-z].t*p" : "");
      String rsync = "rsync -aHAX --modify-window=-1 source/ expected" + options;
      sh(
          "set -f; "
              + rsync
              + " || "
              + rsync); // it reads a default ACL from a file that a directory replaces
      for (String line :
          List.of("sync DIR/source :REMOTE" + options, "sync :REMOTE DIR/actual --delete --yes")) {
        if (step % 4 == 0) {
          int changes = 1 + random.nextInt(8);
          kill(
              line + " -v --parallel 1",
              () -> Files.readAllLines(dir.resolve("log")).size() >= changes);
        }
        run(line);
      }
      assertSameTrees("expected", "actual");
    }
  }

  @Test
  void unchangedTreeCostsOneListingForEachDirectory() {
    sh(
        "cd source; mkdir d e; touch {d,e}/{1..200}; ln d/1 link; ln -s d symlink; setfattr -n user.a -v 1 d/2");
    for (String line : List.of("sync DIR/source :REMOTE", "sync :REMOTE DIR/actual")) {
      run(line);
      operations.clear();

      assertEquals(402, count(line, "unchanged"));

      assertEquals(
          3, operations.stream().filter("ReadDir"::equalsIgnoreCase).count(), operations::toString);
      assertTrue(operations.size() < 50, operations::toString);
    }
  }

  @Test
  void checksumFindsAChangeThatKeepsSizeAndTime() {
    sh("echo a >source/f; touch -d @1000 source/f");
    run("sync DIR/source REMOTE");
    sh("echo b >source/f; touch -d @1000 source/f");

    assertEquals(0, count("sync DIR/source REMOTE", "copied"));
    assertTrue(run("sync DIR/source REMOTE -c --dry-run").contains("copy /f"));
    assertEquals("a\n", run("cat REMOTE/f"));
    assertEquals(1, count("sync DIR/source REMOTE -c", "copied"));
    assertEquals("b\n", run("cat REMOTE/f"));
  }

  @Test
  void singleFileGoesIntoADirectoryOrGetsANewName() {
    sh("echo a >source/f");
    assertEquals(1, attempt("sync DIR/source/f REMOTE/").exit());
    run("mkdir REMOTE");

    run("sync DIR/source/f REMOTE/");
    run("sync :REMOTE/f DIR/g");

    assertEquals(1, count("sync :REMOTE/f DIR/g", "unchanged"));
    assertEquals("a\n", sh("cat g"));
    assertEquals(1, attempt("sync :REMOTE/f DIR/missing/").exit());
    assertEquals(1, attempt("sync :REMOTE DIR/g").exit());
  }

  @Test
  void nothingIsDeletedAfterAnErrorOrInADryRun() {
    sh("mkdir source/d; touch source/d/f");
    run("sync DIR/source REMOTE");
    // The path of the deepest directory is too long to list.
    sh("rm -r source/d; cd source; for i in {1..21}; do mkdir $(printf %0200d 0); cd 0*; done");

    assertEquals(1, attempt("sync DIR/source REMOTE --delete").exit());
    assertEquals(1, attempt("sync DIR/source REMOTE --delete-before").exit());
    assertEquals(1, attempt("sync DIR/missing REMOTE --delete").exit());
    sh("rm -r source/0*");
    assertEquals(1, attempt("sync DIR/source REMOTE --delete --max-delete 1").exit());
    run("sync DIR/source REMOTE --delete -n");
    run("stat REMOTE/d/f");

    run("sync DIR/source REMOTE --delete-before");
    assertEquals("", run("ls REMOTE"));
  }

  @Test
  void downloadWaitsForChunkServers() throws Exception {
    sh("echo text >source/f");
    run("sync DIR/source REMOTE");
    IntStream.rangeClosed(1, 3).forEach(cluster::stopServer);
    operations.clear();
    var download = new FutureTask<>(() -> run("sync :REMOTE DIR/actual"));
    try {
      Thread.ofPlatform().start(download);
      InProcessCluster.await("its first read", () -> operations.contains("GetExtents"));
      assertEquals(1, attempt("cat REMOTE/f").exit()); // it starts later, and does not wait
    } finally {
      cluster.start();
    }
    download.get();
    assertEquals("text\n", sh("cat actual/f"));
  }

  @Test
  void splitHardLinkGetsAModeOfItsOwn() {
    sh("echo text >source/a; ln source/a source/b");
    run("sync DIR/source REMOTE");
    sh("cd source; cp -p a copy; mv copy b; chmod 600 b");
    run("sync DIR/source REMOTE");
    run("sync :REMOTE DIR/actual");
    assertSameTrees("source", "actual");
  }

  @Test
  void reservedNamesAreLeftAloneOnBothSides() {
    sh("mkdir source/.s3-uploads; touch source/.s3-uploads/f source/g");
    for (String line :
        List.of("sync DIR/source REMOTE", "sync DIR/source REMOTE", "sync :REMOTE DIR/source")) {
      run(line + " --delete");
    }
    assertEquals("g\n", run("ls REMOTE"));
    assertEquals("f\n", sh("ls source/.s3-uploads"));
  }

  @Test
  void hardLinkThatTheDestinationRefusesBecomesACopy() {
    sh("mkdir source/a source/b; echo text >source/a/f; ln source/{a,b}/f");
    run("mkdir -p REMOTE/a REMOTE/b");
    run("quota set REMOTE/a --bytes 1m");
    run("quota set REMOTE/b --bytes 1m");
    assertEquals(2, count("sync DIR/source REMOTE", "copied"));
    assertEquals(0, count("sync DIR/source REMOTE", "copied"));
    assertEquals("text\ntext\n", run("cat REMOTE/a/f REMOTE/b/f"));
  }

  @Test
  void sourceThatIsReplacedByALinkAfterTheListingIsNotFollowed() {
    sh("echo secret >secret; echo text >source/f");
    run("mkdir REMOTE");
    afterOperation =
        operation -> {
          if (operation.equals("ReadDir")) { // the destination is listed after the source
            sh("ln -sf ../secret source/f");
          }
        };
    try {
      var _ = attempt("sync DIR/source REMOTE");
    } finally {
      afterOperation = _ -> {};
    }
    assertNotEquals("secret\n", attempt("cat REMOTE/f").text());
  }

  @Test
  void entryThatTheListingLackedIsNotReplaced() {
    // To sync, a file system that ignores case looks like this: "f" exists although only "F" is
    // listed.
    sh("mkdir actual; echo a >source/a; echo new >source/f");
    run("sync DIR/source REMOTE");
    afterOperation =
        operation -> {
          if (operation.equals("GetExtents")) {
            sh("echo old >actual/f");
          }
        };
    try {
      CommandRun result = attempt("sync :REMOTE DIR/actual --parallel 1");
      assertEquals(1, result.exit());
      assertTrue(result.err().contains("--delete-before"), result::err);
    } finally {
      afterOperation = _ -> {};
    }
    assertEquals("old\n", sh("cat actual/f"));
  }

  @Test
  void rootThatCannotChangeOwnersStillReplacesAFile() {
    sh("echo new >source/f; echo old >f; chown 1234:56 f; chmod 4755 f");
    run("sync DIR/source REMOTE");
    List<String> command = new ArrayList<>(List.of("setpriv", "--bounding-set=-chown"));
    command.addAll(Shell.command(words("get REMOTE/f DIR/f --cluster " + cluster.address())));
    Shell.Result result = Shell.run(LIMIT, command);
    assertEquals(0, result.exit(), result::err);
    assertTrue(result.err().contains("owners or groups"), result::err);
    assertEquals("0 755\nnew\n", sh("stat -c '%u %a' f; cat f"));
  }

  @Test
  void userOtherThanRootKeepsItsGroups() {
    sh("chmod 777 .; touch source/{own,other}; chgrp 2000 source/own; chgrp 3000 source/other");
    sh("setfattr -n user.a -v 1 source/own; chmod 700 source"); // access(2) ignores the capability
    run("mkdir REMOTE");
    for (String line : List.of("sync DIR/source :REMOTE", "sync :REMOTE DIR/actual")) {
      List<String> command =
          new ArrayList<>(
              List.of(
                  "setpriv --reuid=1000 --regid=100 --groups=2000 --inh-caps=+dac_read_search --ambient-caps=+dac_read_search"
                      .split(" ", -1)));
      command.addAll(Shell.command(words(line + " --cluster " + cluster.address())));
      Shell.Result result = Shell.run(LIMIT, command);
      assertEquals(0, result.exit(), result::err);
    }
    assertEquals("2000\n100\n", sh("stat -c %g actual/own actual/other"));
    assertEquals("1", sh("getfattr --only-values -n user.a actual/own"));
  }

  @Test
  void partDoesNotKeepItsOwnUploadFromFittingAQuota() throws Exception {
    sh("head -c 64M /dev/urandom >source/f");
    run("mkdir REMOTE");
    run("quota set REMOTE --bytes 65m");
    operations.clear();
    kill("sync DIR/source REMOTE/source --bwlimit 8m", () -> operations.contains("KeepPart"));
    run("put -r DIR/source REMOTE");
  }

  @Test
  void replacedFileKeepsItsOwnerModeAndAcl() throws IOException {
    sh(
        "echo old >source/f; chown 1234:56 source/f; "
            + acl("access", 7)
            + " source/f; cp -a source expected");
    sh("mkdir small large; echo new >small/f; seq 500000 >large/f");
    run("sync DIR/source REMOTE");
    String attributes = "stat -c '%u %g %a' source/f; getfattr -dm- source/f";
    String before = sh(attributes);
    for (String line :
        List.of("put - REMOTE/f", "put DIR/small/f REMOTE", "put -r DIR/large/. REMOTE")) {
      run(line);
      run("sync --yes :REMOTE DIR/source");
      assertEquals(before, sh(attributes), line);
    }
    run("rm REMOTE/f");
    run("put DIR/small/f REMOTE");
    for (String line : List.of("get REMOTE/f DIR/source/f", "get -r REMOTE/f DIR/source")) {
      run(line);
      assertEquals(before, sh(attributes), line);
    }
    assertEquals("new\n", Files.readString(source.resolve("f")));
  }

  @Test
  void killedTransferOfALargeFileGoesOnUnlessItsSourceHasChanged() throws Exception {
    long size = 64 << 20;
    sh("head -c " + size + " /dev/urandom >source/f; mkdir actual");
    for (boolean changes : List.of(false, true)) {
      String up = "sync DIR/source :REMOTE";
      operations.clear();
      kill(up + " --bwlimit 8m", () -> operations.contains("KeepPart"));
      assertEquals("", run("ls REMOTE"));
      if (changes) {
        sh("echo up | dd of=source/f conv=notrunc");
      }
      assertEquals(changes, count(up, "bytes") == size);

      String down = "sync :REMOTE DIR/actual";
      kill(down + " --bwlimit 8m", () -> !sh("find actual -size +" + size + "c").isEmpty());
      assertEquals("", sh("ls actual"));
      if (changes) {
        sh("echo down | dd of=source/f conv=notrunc");
        run(up);
      }
      assertEquals(changes, count(down, "bytes") == size);

      assertSameTrees("source", "actual");
      run("rm REMOTE/f");
      sh("rm actual/f");
    }
  }
}
