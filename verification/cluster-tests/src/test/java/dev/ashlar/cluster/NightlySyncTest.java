package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.FileLocks;
import dev.ashlar.client.LockOwner;
import dev.ashlar.client.PosixFileSystem;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** What a sync meets on a host that is in use, and the options that select files. */
@Tag("extended")
class NightlySyncTest extends SyncFixture {
  private static final List<String> PATTERNS =
      List.of(
          "a", "d/", "*.tmp", "/a", "/d/*", "*/", "*", "a/d", "d/**", "/a/***", "**/ä", "b?c",
          "[a-c]*", "a/*/d");

  @Test
  void vanishedAndReplacedSourcesAreNoFailure() {
    sh("touch source/deleted");
    run("sync DIR/source :REMOTE");
    sh(
        "cd source; rm deleted; mkdir -p new/cache; touch new/cache/f new/gone; echo old >new/saved; ln -s x new/link");
    sh("echo text >source/new/h1; ln source/new/h{1,2}; ln source/new/h{1,3}");
    CommandRun result;
    // The first directory below new/ is created after new/ has been listed.
    AtomicInteger directories = new AtomicInteger();
    afterOperation =
        operation -> {
          if (operation.equals("Mkdir") && directories.incrementAndGet() == 2) {
            sh("cd source/new; rm -r cache gone link h1; echo new >next; mv next saved");
          }
        };
    try {
      result = attempt("sync DIR/source :REMOTE --delete");
    } finally {
      afterOperation = _ -> {};
    }
    assertEquals(0, result.exit(), result::err);
    assertTrue(result.text().contains("vanished"), result::text);
    assertEquals("new\n", run("ls REMOTE"));
    assertEquals("text\ntext\n", run("cat REMOTE/new/h2 REMOTE/new/h3"));
  }

  @Test
  void sourcesThatChangeAfterTheComparisonArriveAsTheyAreThen() {
    sh("touch source/deleted");
    run("sync DIR/source :REMOTE");
    sh("cd source; rm deleted; touch gone; echo old >saved");
    CommandRun up =
        attemptWith(
            "sync DIR/source :REMOTE --delete",
            "CreateSafetySnapshot",
            "cd source; rm gone; echo new >next; mv next saved");
    assertEquals(0, up.exit(), up::err);
    assertEquals("saved\n", run("ls REMOTE"));
    assertEquals("new\n", run("cat REMOTE/saved"));
  }

  @Test
  void fileThatIsBeingWrittenHoldsBackOnlyItself() {
    sh("touch source/deleted; echo first >source/database");
    run("sync DIR/source :REMOTE");
    sh("cd source; rm deleted; head -c 3M /dev/urandom >database");
    CommandRun result =
        attemptWith("sync DIR/source :REMOTE --delete", "Stage", "truncate -s 1M source/database");
    assertEquals(1, result.exit(), result::text);
    assertEquals("database\n", run("ls REMOTE"));
    assertEquals("first\n", run("cat REMOTE/database"));
  }

  @Test
  void movedFileThatIsBeingWrittenKeepsItsOldCopy() {
    sh("mkdir source/old; echo first >source/old/database; touch source/deleted");
    run("sync DIR/source :REMOTE");
    sh("cd source; rm deleted; mv old new; head -c 3M /dev/urandom >new/database");
    assertEquals(
        1,
        attemptWith(
                "sync DIR/source :REMOTE --delete", "Stage", "truncate -s 1M source/new/database")
            .exit());
    assertEquals("new\nold\n", run("ls REMOTE"));
    assertEquals("first\n", run("cat REMOTE/old/database"));
  }

  @Test
  void sourceThatIsUnmountedDuringTheRunDeletesNothing() {
    sh("mkdir -p disk/2024; echo text >disk/2024/f; mount --bind disk source");
    try {
      run("sync DIR/source :REMOTE");
      sh("mv disk/2024 disk/photos");
      CommandRun result =
          attemptWith("sync DIR/source :REMOTE --delete", "CreateSafetySnapshot", "umount source");
      assertEquals(1, result.exit(), result::text);
      assertEquals("text\n", run("cat REMOTE/2024/f"));
    } finally {
      sh("umount source || true");
    }
  }

  @Test
  void sourceThatContainsItsDestinationIsCopiedOnce() {
    VolumeRig.require("FUSE", "[ -w /dev/fuse ]");
    sh("mkdir source/data source/cluster; echo text >source/data/f");
    run("mkdir -p REMOTE/other");
    sh(program("mount") + " source/cluster --log mount.log --path " + remote);
    try {
      for (int night = 0; night < 2; night++) {
        assertTrue(run("sync DIR/source :REMOTE/backup").contains("is the destination itself"));
      }
      assertEquals("other\n", run("ls REMOTE/backup/cluster"));
      run("rm -r REMOTE/backup");
      run("put -r DIR/source REMOTE/put");
      assertEquals("other\n", run("ls REMOTE/put/cluster"));
      run("rm -r REMOTE/put");
      for (String download : List.of("get -r", "sync")) {
        run(download + " :REMOTE DIR/source/cluster/copy");
        assertEquals("other\n", run("ls REMOTE/copy"));
        run("rm -r REMOTE/copy");
      }

      run("sync DIR/source :REMOTE/backup --one-file-system");
      assertEquals("", run("ls REMOTE/backup/cluster"));
      run("sync :REMOTE/backup DIR/source --delete"); // its source is an empty directory
      run("sync --yes :REMOTE/backup/data DIR/source --delete"); // the mount point has no source
      assertEquals("backup\nother\n", run("ls REMOTE"));
    } finally {
      sh("umount -cfl $PWD/source/cluster");
    }
  }

  @Test
  void checksumReplacesADestinationThatCannotBeRead() throws IOException {
    sh("yes 'a marked line' | head -c 3M >source/f");
    try (InProcessCluster own =
        new InProcessCluster(Files.createDirectory(dir.resolve("own")), 1, 3).empty()) {
      own.start();
      String at = " --cluster " + own.address();
      run("sync DIR/source :/f" + at);
      sh(
          "for f in $(find own -name '*.seg'); do head -c $(stat -c %s $f) /dev/zero | dd of=$f conv=notrunc,fsync; done");
      assertEquals(1, attempt("cat /f/f" + at).exit());
      assertEquals(1, count("sync DIR/source :/f --checksum" + at, "copied"));
      run("get /f/f DIR/again" + at);
      sh("cmp again source/f");
      assertEquals("", run("snapshot list --json" + at).replaceAll("[\\[\\]\\s]", ""));
    }
  }

  @Test
  void temporaryFileOfARunningDownloadStays() throws Exception {
    sh(
        "mkdir source/a source/b actual; head -c 2M /dev/urandom >source/a/large; touch source/b/small");
    run("sync DIR/source :REMOTE");
    Process first =
        new ProcessBuilder(
                Shell.command(
                    words(
                        "sync :REMOTE/a DIR/actual --bwlimit 500 --cluster " + cluster.address())))
            .inheritIO()
            .start();
    try {
      InProcessCluster.await(
          "its part", () -> !first.isAlive() || !sh("find actual -type f -size +0").isEmpty());
      sh("kill -STOP " + first.pid() + " || true");
      run("sync :REMOTE/b DIR/actual");
      sh("kill -CONT " + first.pid() + " || true");
      assertTrue(first.waitFor(LIMIT));
      assertEquals(0, first.exitValue());
    } finally {
      first.destroyForcibly();
    }
    sh("cmp source/a/large actual/large");
  }

  @Test
  void repeatedGetRemovesTheSmallPartsOfAKilledOne() {
    sh("mkdir -p source/a actual/a; touch source/f source/a/g");
    run("sync DIR/source :REMOTE");
    String small = ".ashlar-" + new UUID(1, 2) + ".part";
    String resumable = ".ashlar-" + new UUID(1, 3) + ".part";
    sh("cd actual; echo x | tee %s a/%s; truncate -s 33M a/%s".formatted(small, small, resumable));
    run("get -r REMOTE/a DIR/actual");
    assertEquals(resumable + "\ng\n", sh("LC_ALL=C ls -A actual/a"));
  }

  @Test
  void partOfADownloadIntoAMountStaysForAsLongAsItIsLocked() throws IOException {
    String name = ".ashlar-" + new UUID(1, 2) + ".part";
    sh("touch source/f");
    run("sync DIR/source :REMOTE");
    run("put DIR/source/f REMOTE/" + name);
    try (PosixFileSystem mount = new PosixFileSystem(fs)) {
      long part = fs.resolve(remote + "/" + name).attr().inode();
      var _ =
          mount
              .locks()
              .lock(new LockOwner(part, LockOwner.Kind.RANGE, 1, 0), 0, FileLocks.END, true);
      run("sync DIR/source :REMOTE --delete");
      run("stat REMOTE/" + name);
    }
    run("sync DIR/source :REMOTE --delete");
    assertEquals("f\n", run("ls REMOTE"));
  }

  @Test
  void newTargetOfALinkAndAnOddAttributeNameArrive() {
    sh(
        "cd source; ln -s one link; touch -hd @1000 link; touch f; setfattr -n $'user.\\xff\\xfe' -v 1 f");
    for (String change : List.of("true", "ln -sf two source/link; touch -hd @1000 source/link")) {
      sh(change);
      run("sync DIR/source :REMOTE");
      run("sync :REMOTE DIR/actual");
      assertSameTrees("source", "actual");
    }
  }

  @Test
  void timesThatTheDestinationHasRoundedCauseNoCopy() {
    sh("cd source; echo a | tee exfat fat windows; touch -d @1001.987654321 *");
    run("sync DIR/source :REMOTE");
    run("sync :REMOTE DIR/actual");
    sh("cd actual; touch -d @1001.98 exfat; touch -d @1000 fat; touch -d @1002 windows");
    assertEquals(0, count("sync :REMOTE DIR/actual", "copied"));

    sh("echo b >source/fat; touch -d @1001.5 source/fat"); // a real change within those two seconds
    run("sync DIR/source :REMOTE");
    run("sync :REMOTE DIR/actual");
    assertEquals("b\n", sh("cat actual/fat"));
  }

  private String randomRule() {
    return PATTERNS.get(random.nextInt(PATTERNS.size()));
  }

  /** Some paths of the source, in the ways in which people write them. */
  private String randomList() {
    StringBuilder list = new StringBuilder();
    for (String line :
        sh("cd source; find . -mindepth 1 -printf '%y%P\\n' | sort").lines().toList()) {
      if (random.nextInt(4) == 0) {
        list.append(List.of("", "./", "/").get(random.nextInt(3))).append(line.substring(1));
        list.append(line.startsWith("d") && random.nextInt(3) == 0 ? "/\n" : "\n");
      }
    }
    return list.toString();
  }

  @Test
  void randomOptionsSelectWhatRsyncSelects() throws IOException {
    sh("mkdir expected actual");
    run("mkdir REMOTE");
    for (int step = 0; step < 3 * STEPS; step++) {
      sh(
          Stream.generate(this::plainChange)
              .limit(12)
              .map(change -> "{ " + change + "; } || true\n")
              .collect(Collectors.joining()));
      StringBuilder options =
          new StringBuilder(List.of("", " --delete", " --delete-before").get(random.nextInt(3)));
      if (random.nextInt(3) == 0) {
        Files.writeString(dir.resolve("list"), randomList());
        options = new StringBuilder(" --files-from=DIR/list" + (random.nextBoolean() ? " -r" : ""));
      } else {
        Files.writeString(
            dir.resolve("rules"),
            "# a comment\n\n+ " + randomRule() + "\r\n" + randomRule() + "\n");
        for (int i = random.nextInt(4); i > 0; i--) {
          options.append(
              List.of(
                      " --include=" + randomRule(),
                      " --exclude=" + randomRule(),
                      " --exclude-from=DIR/rules",
                      " --include-from=DIR/rules")
                  .get(random.nextInt(4)));
        }
      }
      String context = "step " + step + ":" + options;
      sh(
          "set -f; rsync -a --modify-window=-1 source/ expected"
              + options.toString().replace("DIR", dir.toString()));
      run("sync DIR/source :REMOTE" + options);
      run("sync --yes :REMOTE DIR/actual --delete");
      String contents =
          "; find . -mindepth 1 -printf '%P %y %m %l\\n' | sort; find . -type f -exec cksum {} + | sort";
      assertEquals(sh("cd expected" + contents), sh("cd actual" + contents), context);
    }
  }

  /** A change that keeps each path a file or a directory, as its depth and name decide. */
  private String plainChange() {
    String directory =
        "source/"
            + String.join("/", random.ints(random.nextInt(3), 0, 3).mapToObj(NAMES::get).toList());
    String file = "'" + directory + "/" + NAMES.get(3 + random.nextInt(2)) + "'";
    return switch (random.nextInt(6)) {
      case 0 -> "rm " + file;
      case 1 -> "rm -r '" + directory + "'/" + (random.nextBoolean() ? "a" : "d");
      default ->
          "mkdir -p '"
              + directory
              + "' && echo "
              + ++seconds
              + " >"
              + file
              + " && touch -d @"
              + seconds
              + " "
              + file;
    };
  }

  @Test
  void patternWithAnInvisibleFinalSpaceIsRefused() {
    sh("touch source/{a,'b '}; printf 'a \\n' >rules");
    CommandRun result = attempt("sync DIR/source :REMOTE --exclude-from DIR/rules");
    assertEquals(2, result.exit());
    assertTrue(result.err().contains("'a ' ends with a space"), result::err);
    sh("printf '  \\nb[ ]\\n' >rules");
    assertTrue(run("sync DIR/source :REMOTE --exclude-from DIR/rules").startsWith("1 copied"));
  }

  @Test
  void listOfFilesMayHaveAnyNamesAndReportsMissingOnes() {
    sh(
        "cd source; mkdir d; touch $'d/new\\nline' $'d/\\xff' d/other '#name'; printf 'd/new\\nline\\0d/\\xff\\0' >../list");
    assertEquals(2, attempt("sync DIR/source :REMOTE --files-from DIR/list").exit());
    assertEquals(2, count("sync DIR/source :REMOTE --files-from DIR/list --from0", "copied"));
    sh("printf '# a comment\\n#name\\nmissing\\n' >list");
    CommandRun result = attempt("sync DIR/source :REMOTE --files-from DIR/list");
    assertEquals(1, result.exit());
    assertTrue(
        result.text().startsWith("1 copied") && result.err().contains("missing does not exist"),
        result::text);
    sh("echo ../list >list");
    assertEquals(2, attempt("sync DIR/source :REMOTE --files-from DIR/list").exit());
    assertEquals(2, attempt("sync DIR/source :REMOTE --exclude-from DIR/none").exit());
  }
}
