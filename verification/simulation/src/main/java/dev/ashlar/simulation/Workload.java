package dev.ashlar.simulation;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.FileReader;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.OpenMode;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.client.PosixOptions;
import dev.ashlar.client.ProgressListener;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * The random workload of one simulated client. It changes its own files, appends to shared files,
 * reads the files of all clients, and checks every result against the model.
 */
final class Workload {
  private static final int NAMES = 6;

  private final String owner;
  private final Model model;
  private final List<Policy> policies;
  private final Random random;
  private final Counts counts;
  private final List<NameHistory> own = new ArrayList<>();
  private int generation;
  private boolean paused;
  private boolean busy;

  /** Operation counts over all clients. */
  static final class Counts {
    long writes;
    long reads;
    long failed;
  }

  Workload(String owner, Model model, List<Policy> policies, Random random, Counts counts) {
    this.owner = owner;
    this.model = model;
    this.policies = policies;
    this.random = random;
    this.counts = counts;
  }

  /** While set, no new operations start. */
  void setPaused(boolean on) {
    paused = on;
  }

  /** Whether an operation is in progress. */
  boolean busy() {
    return busy;
  }

  /** The main thread of one process. */
  void run(AshlarFileSystem fs, SimWorld world) {
    // Abandon the paths whose last change a crashed process left with an unknown outcome.
    own.removeIf(NameHistory::outcomeUnknown);
    busy = false;
    Attr root = directory(fs, world, "/" + owner);
    while (true) {
      world.pause(20_000_000L + random.nextInt(700_000_000));
      if (!paused) {
        busy = true;
        step(fs, world, root);
        busy = false;
      }
    }
  }

  /** One action of a workload on shared files. */
  interface Step {
    void run(PosixFileSystem posix, SimWorld world) throws AshlarException;
  }

  /** Like {@link #run}, for a thread that only works on files shared with POSIX semantics. */
  void share(Step step, PosixOptions options, AshlarFileSystem fs, SimWorld world) {
    PosixFileSystem posix = new PosixFileSystem(fs, options);
    repeat("share", () -> step.run(posix, world), world);
  }

  /** Like {@link #run}, for a thread that takes snapshots and backups, and sets quotas. */
  void administer(
      SnapshotWorkload snapshots, BackupWorkload backups, AshlarFileSystem fs, SimWorld world) {
    repeat(
        "administer",
        () -> {
          var _ = QuotaWorkload.removeAll(fs);
          switch (random.nextInt(12)) {
            case 0 -> QuotaWorkload.step(fs, world, model);
            case 1, 2 -> backups.step(fs, world);
            default -> snapshots.step(fs, world);
          }
        },
        world);
  }

  /** Like {@link #run}, for a thread that repeats one kind of step. */
  void repeat(String operation, Change step, SimWorld world) {
    while (true) {
      busy = false;
      world.pause(random.nextInt(2_000_000_000));
      if (!paused) {
        busy = true;
        try {
          step.make();
        } catch (AshlarException e) {
          note(world, operation, e);
        }
      }
    }
  }

  private Attr directory(AshlarFileSystem fs, SimWorld world, String path) {
    while (true) {
      try {
        return fs.mkdirs(path, 0755);
      } catch (AshlarException e) {
        note(world, "mkdirs", e);
        world.pause(1_000_000_000);
      }
    }
  }

  private void note(SimWorld world, String operation, AshlarException e) {
    counts.failed++;
    world.note(owner + " " + operation + ": " + e.code() + " " + e.getMessage());
    if (e.code() == ErrorCode.INTERNAL) {
      throw new Violation(owner + " " + operation + " met a bug: " + e.getMessage(), e);
    }
  }

  private void step(AshlarFileSystem fs, SimWorld world, Attr dir) {
    int roll = random.nextInt(100);
    if (roll < 10) {
      putSome(fs, world, dir);
    } else if (roll < 30 || own.size() < 2) {
      put(fs, world, dir);
    } else if (roll < 60) {
      step(fs, world, dir, own.get(random.nextInt(own.size())), roll);
    } else if (roll < 70) {
      appendShared(fs, world);
    } else {
      List<NameHistory> all = model.names();
      if (random.nextInt(4) == 0 || all.isEmpty()) {
        readShared(fs, world);
      } else {
        read(fs, world, all.get(random.nextInt(all.size())), false);
      }
    }
  }

  private void step(AshlarFileSystem fs, SimWorld world, Attr dir, NameHistory n, int roll) {
    if (n.outcomeUnknown()) {
      Policy p = policy();
      put(fs, world, dir, n, p, size(p)); // overwrite after an unknown outcome
    } else if (random.nextBoolean() && !n.absent()) {
      changeExtents(fs, world, dir, n);
    } else if (roll < 45) {
      append(fs, world, n);
    } else if (roll < 50) {
      truncate(fs, world, n);
    } else if (roll < 55) {
      unlink(fs, world, dir, n);
    } else {
      rename(fs, world, dir, n);
    }
  }

  /** Overwrites, clones or re-encodes a file, once the cluster's feature level allows it. */
  private void changeExtents(AshlarFileSystem fs, SimWorld world, Attr dir, NameHistory n) {
    try {
      long inode = inode(fs, n.path());
      switch (random.nextInt(8)) {
        case 0 -> fs.reencode(inode, policy().toString(), ProgressListener.NONE);
        case 1 -> fs.setPolicy(inode, policy().toString());
        case 2, 3 -> {
          NameHistory to = own.get(random.nextInt(own.size()));
          var _ =
              change(
                  world,
                  to,
                  n.acknowledged(),
                  "clone of " + n.path(),
                  () -> fs.cloneFile(inode, dir.inode(), last(to), StageOptions.DEFAULT));
        }
        default -> edit(fs, world, n, fs.open(inode, OpenMode.WRITE));
      }
    } catch (AshlarException e) {
      note(world, "change extents of " + n.path(), e);
    }
  }

  private void edit(AshlarFileSystem fs, SimWorld world, NameHistory n, FileHandle handle) {
    try {
      FileEditor editor = new FileEditor(fs, world, model, random, n, handle);
      do {
        editor.edit();
        counts.writes++;
        world.note(owner + " edited " + n.path());
      } while (random.nextInt(3) == 0);
    } catch (AshlarException e) {
      note(world, "edit " + n.path(), e);
    }
    fs.abort(handle);
  }

  private int size(Policy p) {
    int stripe = p.stripeBytes();
    if (p.chunkBytes() < 256 << 10 && random.nextInt(3) == 0) {
      return (int) p.chunkBytes() * (1 + random.nextInt(2)) + random.nextInt(2 * stripe) - stripe;
    }
    return switch (random.nextInt(8)) {
      case 0 -> 0;
      case 1 -> 1 + random.nextInt(100);
      case 2 -> p.cellBytes();
      case 3 -> stripe;
      case 4 -> stripe - 1;
      case 5 -> stripe * (1 + random.nextInt(3));
      default -> random.nextInt(4 * stripe);
    };
  }

  private Policy policy() {
    return policies.get(random.nextInt(policies.size()));
  }

  private static String last(NameHistory n) {
    return n.path().substring(n.path().lastIndexOf('/') + 1);
  }

  private NameHistory fresh() {
    return model.name("/" + owner + "/n" + generation++);
  }

  /** An operation that changes a path. */
  interface Change {
    void make() throws AshlarException;
  }

  /** Returns whether the outcome is known. */
  private boolean change(
      SimWorld world, NameHistory n, byte @Nullable [] content, String operation, Change change) {
    int version = n.begin(content, world.nowNs());
    try {
      change.make();
      n.done(version, world.nowNs());
      counts.writes++;
      world.note(owner + " " + operation + " " + n.path() + " is version " + version);
      return true;
    } catch (AshlarException e) {
      note(world, operation + " " + n.path() + " version " + version, e);
      return !settle(n, version, e);
    }
  }

  /** Records a definite failure as a rejection. Returns whether the outcome is unknown. */
  private static boolean settle(NameHistory n, int version, AshlarException e) {
    if (unknown(e)) {
      return true;
    }
    n.refused(version);
    return false;
  }

  /** The library guarantees that any other error changed nothing. */
  static boolean unknown(AshlarException e) {
    return e.code() == ErrorCode.TIMEOUT || e.code() == ErrorCode.SESSION_EXPIRED;
  }

  private void put(AshlarFileSystem fs, SimWorld world, Attr dir) {
    boolean isNew = own.size() < NAMES;
    NameHistory n = isNew ? fresh() : own.get(random.nextInt(own.size()));
    Policy p = policy();
    if (isNew) {
      own.add(n);
    }
    put(fs, world, dir, n, p, size(p));
  }

  /** Puts several small files concurrently, so that they may share a pack. */
  private void putSome(AshlarFileSystem fs, SimWorld world, Attr dir) {
    List<NameHistory> names = new ArrayList<>(own);
    while (own.size() < NAMES) {
      NameHistory n = fresh();
      own.add(n);
      names.add(n);
    }
    Collections.shuffle(names, random);
    Policy p = policy();
    List<CompletableFuture<Void>> all = new ArrayList<>();
    for (NameHistory n : names.subList(0, 2 + random.nextInt(3))) {
      CompletableFuture<Void> done = new CompletableFuture<>();
      all.add(done);
      int bytes = random.nextInt(6) == 0 ? 0 : random.nextInt(20_000);
      world.startLight(
          "put",
          () -> {
            put(fs, world, dir, n, p, bytes);
            done.complete(null);
          });
    }
    for (CompletableFuture<Void> done : all) {
      try {
        world.await(done, Long.MAX_VALUE);
      } catch (InterruptedException | ExecutionException | TimeoutException e) {
        throw new IllegalStateException(e);
      }
    }
  }

  private void put(
      AshlarFileSystem fs, SimWorld world, Attr dir, NameHistory n, Policy p, int bytes) {
    byte[] content = Content.of(model.stamp(), bytes);
    var _ =
        change(
            world,
            n,
            content,
            "put " + p + " " + content.length,
            () -> {
              StageOptions options = StageOptions.DEFAULT.withPolicy(p.toString());
              if (random.nextBoolean()) {
                options = options.withExpectedSize(content.length);
              }
              try (FileWriter w = fs.stage(dir.inode(), last(n), options)) {
                for (int at = 0; at < content.length; ) {
                  int part = Math.min(content.length - at, 1 + random.nextInt(80_000));
                  w.write(ByteBuffer.wrap(content, at, part));
                  at += part;
                  if (random.nextInt(32) == 0) {
                    world.pause(random.nextInt(20) * 1_000_000_000L);
                  }
                }
                w.commit();
              } catch (AshlarException e) {
                if (e.code() == ErrorCode.NOT_FOUND) {
                  throw new Violation(
                      "A put says that it misses what it made: " + e.getMessage(), e);
                }
                throw e;
              }
            });
  }

  private long inode(AshlarFileSystem fs, String path) throws AshlarException {
    return fs.resolve(path).attr().inode();
  }

  private void append(AshlarFileSystem fs, SimWorld world, NameHistory n) {
    byte[] before = n.acknowledged();
    if (before == null || before.length > 300_000) {
      return;
    }
    byte[] piece = Content.of(model.stamp(), 1 + random.nextInt(60_000));
    int version = n.begin(Content.join(before, piece), world.nowNs());
    FileHandle h;
    try {
      h = fs.open(inode(fs, n.path()), OpenMode.WRITE);
    } catch (AshlarException e) {
      note(world, "open " + n.path(), e);
      n.refused(version);
      return;
    }
    try {
      if (h.size() != before.length) {
        throw new Violation(
            n.path() + " has " + h.size() + " bytes under a new lease, not " + before.length);
      }
      fs.append(h, ByteBuffer.wrap(piece));
      fs.release(h);
      n.done(version, world.nowNs());
      counts.writes++;
      world.note(owner + " append " + n.path() + " is version " + version);
    } catch (AshlarException e) {
      note(world, "append " + n.path() + " version " + version, e);
      own.remove(n);
      release(fs, h);
    }
  }

  /** Releases a handle after a failure, ignoring the outcome. */
  private static void release(AshlarFileSystem fs, FileHandle h) {
    try {
      fs.release(h);
    } catch (AshlarException e) {
      // the lease will expire
    }
  }

  private void truncate(AshlarFileSystem fs, SimWorld world, NameHistory n) {
    byte[] before = n.acknowledged();
    if (before == null) {
      return;
    }
    int length = random.nextInt(before.length + 20_000);
    long inode;
    try {
      inode = inode(fs, n.path());
    } catch (AshlarException e) {
      note(world, "resolve " + n.path(), e);
      return;
    }
    if (!change(
        world,
        n,
        java.util.Arrays.copyOf(before, length),
        "truncate to " + length,
        () -> fs.truncate(inode, length))) {
      own.remove(n);
    }
  }

  private void unlink(AshlarFileSystem fs, SimWorld world, Attr dir, NameHistory n) {
    if (n.acknowledged() != null
        && (!change(world, n, null, "unlink", () -> fs.unlink(dir.inode(), last(n)))
            || n.acknowledged() == null)) {
      own.remove(n);
    }
  }

  private void rename(AshlarFileSystem fs, SimWorld world, Attr dir, NameHistory n) {
    byte[] content = n.acknowledged();
    if (content == null) {
      return;
    }
    NameHistory other = own.get(random.nextInt(own.size()));
    NameHistory to = other == n || random.nextInt(3) == 0 ? fresh() : other;
    boolean taken = !to.outcomeUnknown() && !to.absent();
    boolean noReplace = random.nextInt(4) == 0;
    int gone = n.begin(null, world.nowNs());
    int there = to.begin(content, world.nowNs());
    try {
      fs.rename(dir.inode(), last(n), dir.inode(), last(to), noReplace, false);
      if (taken && noReplace) {
        throw new Violation("A rename replaced " + to.path() + ", which it was told not to");
      }
      n.done(gone, world.nowNs());
      to.done(there, world.nowNs());
      own.remove(n);
      own.remove(to);
      own.add(to);
      counts.writes++;
      world.note(owner + " rename " + n.path() + (taken ? " over " : " ") + to.path());
    } catch (AshlarException e) {
      note(world, "rename " + n.path(), e);
      if (settle(n, gone, e)) {
        own.remove(n);
        own.remove(to);
      } else {
        to.refused(there);
      }
    }
  }

  private @Nullable SharedHistory shared() {
    List<SharedHistory> all = model.shared();
    return all.isEmpty() ? null : all.get(random.nextInt(all.size()));
  }

  private void appendShared(AshlarFileSystem fs, SimWorld world) {
    SharedHistory s = shared();
    if (s == null) {
      return;
    }
    FileHandle h;
    try {
      h = fs.open(inode(fs, s.path()), OpenMode.WRITE);
    } catch (AshlarException e) {
      note(world, "open " + s.path(), e);
      return;
    }
    if (h.size() > 200_000) {
      release(fs, h);
      return;
    }
    byte[] piece = s.piece(model.stamp(), random.nextInt(20_000));
    try {
      fs.append(h, ByteBuffer.wrap(piece));
      if (random.nextInt(4) == 0) {
        world.pause(random.nextInt(20) * 1_000_000_000L);
      }
      var _ = fs.fsync(h);
      s.done(piece, world.nowNs());
      counts.writes++;
      world.note(owner + " appended to " + s.path());
    } catch (AshlarException e) {
      note(world, "append " + s.path(), e);
    }
    release(fs, h);
  }

  private void readShared(AshlarFileSystem fs, SimWorld world) {
    SharedHistory s = shared();
    if (s == null) {
      return;
    }
    try {
      read(fs, world, s);
      counts.reads++;
    } catch (AshlarException e) {
      note(world, "read " + s.path(), e);
    }
  }

  private void read(AshlarFileSystem fs, SimWorld world, SharedHistory s) throws AshlarException {
    long from = world.nowNs();
    s.read(all(fs, world, inode(fs, s.path())), from, world.nowNs(), owner);
  }

  /**
   * Reads a name and compares it with the model.
   *
   * @param must whether it must be readable
   * @return whether it could be read
   */
  boolean read(AshlarFileSystem fs, SimWorld world, NameHistory n, boolean must) {
    long from = world.nowNs();
    MasterReply.Resolved found;
    try {
      found = fs.resolve(n.path());
    } catch (AshlarException e) {
      if (e.code() == ErrorCode.NOT_FOUND) {
        n.read(null, from, world.nowNs(), owner);
        counts.reads++;
        return true;
      }
      return failed(world, n, e, must);
    }
    try {
      byte[] content = all(fs, world, found.attr().inode());
      n.read(content, from, world.nowNs(), owner);
      counts.reads++;
      return true;
    } catch (AshlarException e) {
      if (e.code() == ErrorCode.NOT_FOUND && !must) {
        return false; // replaced or removed between the lookup and the read
      }
      return failed(world, n, e, must);
    }
  }

  private boolean failed(SimWorld world, NameHistory n, AshlarException e, boolean must) {
    note(world, "read " + n.path(), e);
    if (must) {
      throw new Violation(
          n.path() + " cannot be read though all is well: " + e.code() + " " + e.getMessage(), e);
    }
    return false;
  }

  private byte[] all(AshlarFileSystem fs, SimWorld world, long inode) throws AshlarException {
    try (FileReader r = fs.reader(inode)) {
      ByteBuffer into = ByteBuffer.allocate((int) r.size());
      int part = 1 + random.nextInt(100_000);
      int pauses = !paused && random.nextInt(16) == 0 ? 3 : 0;
      while (into.hasRemaining()) {
        ByteBuffer piece = into.slice(into.position(), Math.min(part, into.remaining()));
        int n = r.read(into.position(), piece);
        if (n < 0) {
          throw new Violation("A file of " + r.size() + " bytes ends at " + into.position());
        }
        into.position(into.position() + n);
        if (pauses-- > 0) {
          world.pause(random.nextInt(8) * 1_000_000_000L); // others replace the file meanwhile
        }
      }
      return into.array();
    }
  }

  /** Reads the files of all clients, which must all be readable. */
  boolean readAll(AshlarFileSystem fs, SimWorld world) {
    for (NameHistory n : model.names()) {
      var _ = read(fs, world, n, true);
    }
    for (SharedHistory s : model.shared()) {
      try {
        read(fs, world, s);
      } catch (AshlarException e) {
        throw new Violation(s.path() + " cannot be read though all is well: " + e.getMessage(), e);
      }
    }
    return true;
  }

  /**
   * Checks that an idle, healthy cluster accepts an append to each shared file and a replacement.
   */
  boolean write(AshlarFileSystem fs, SimWorld world) {
    for (SharedHistory s : model.shared()) {
      try {
        FileHandle h = fs.open(inode(fs, s.path()), OpenMode.WRITE);
        byte[] piece = s.piece(model.stamp(), random.nextInt(1_000));
        fs.append(h, ByteBuffer.wrap(piece));
        fs.release(h);
        s.done(piece, world.nowNs());
      } catch (AshlarException e) {
        throw new Violation(
            s.path() + " cannot be appended to though all is well: " + e.getMessage(), e);
      }
    }
    List<NameHistory> there =
        model.names().stream()
            .filter(n -> !n.outcomeUnknown() && n.acknowledged() != null)
            .toList();
    if (!there.isEmpty()) {
      NameHistory n = there.get(random.nextInt(there.size()));
      byte[] before = n.acknowledged();
      Attr dir = directory(fs, world, n.path().substring(0, n.path().lastIndexOf('/')));
      put(fs, world, dir, n, policy(), 1 + random.nextInt(50_000));
      if (n.acknowledged() == before) {
        throw new Violation(n.path() + " cannot be replaced though all is well");
      }
    }
    return true;
  }

  /** Returns the paths of the files that exist but cannot be read. */
  List<String> unreadable(AshlarFileSystem fs, SimWorld world) {
    List<String> bad = new ArrayList<>();
    for (NameHistory n : model.names()) {
      if (!read(fs, world, n, false)) {
        bad.add(n.path());
      }
    }
    for (SharedHistory s : model.shared()) {
      try {
        read(fs, world, s);
      } catch (AshlarException e) {
        bad.add(s.path());
      }
    }
    return bad;
  }

  /** Creates the shared files. Returns whether all exist. */
  boolean createSharedFiles(AshlarFileSystem fs, SimWorld world, int count) {
    try {
      for (int i = model.shared().size(); i < count; i++) {
        String name = "shared" + i;
        fs.release(fs.create(Attr.ROOT, name, 0644, false, policy().toString()));
        model.shared().add(new SharedHistory("/" + name));
      }
      return true;
    } catch (AshlarException e) {
      note(world, "create", e);
      return false;
    }
  }
}
