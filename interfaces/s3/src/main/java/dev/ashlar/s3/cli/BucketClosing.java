package dev.ashlar.s3.cli;

import dev.ashlar.cli.ExitCode;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.cli.walk.Tasks;
import dev.ashlar.client.AccessKeys;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.AttrChange;
import dev.ashlar.client.Paths;
import dev.ashlar.client.tree.Subtrees;
import dev.ashlar.protocol.Acl;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.message.AccessKey;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.FileType;
import dev.ashlar.protocol.message.KeyLimits;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.ObjectCommand;
import dev.ashlar.protocol.message.ObjectVersion;
import dev.ashlar.s3.wire.S3Names;
import java.io.IOException;
import java.util.Map;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.atomic.LongAdder;
import java.util.regex.Matcher;

/**
 * {@code ashlar s3 bucket close}: takes the access to a bucket's files from other users. The owners
 * that its keys name can still pass through the bucket, so then each file in it is closed too.
 */
final class BucketClosing implements Subtrees.Visitor {
  private static final int PARALLEL = 64;

  /** An ACL needs four entries besides those of users. */
  private static final int MAX_OWNERS = Acl.MAX_ENTRIES - 4;

  private final AshlarFileSystem fs;
  private final Tasks tasks;
  private final LongAdder locked = new LongAdder();

  private BucketClosing(AshlarFileSystem fs, Tasks tasks) {
    this.fs = fs;
    this.tasks = tasks;
  }

  static int run(Invocation in) throws UsageException, IOException {
    String name = in.operands().getFirst();
    if (!S3Names.isBucket(name)) {
      throw new UsageException("'" + name + "' is not a valid bucket name: " + S3Names.BUCKET_RULE);
    }
    String path = Subtrees.child(Paths.normalize(RootOption.read(in)), name);
    try (Connection connection = Connection.open(in)) {
      AshlarFileSystem fs = connection.fs();
      MasterReply.Resolved bucket = fs.resolve(path, false);
      if (!bucket.attr().isDirectory()) {
        throw new FailedException(path + " is not a bucket: see 'ashlar s3 bucket list'");
      }
      SortedSet<Integer> owners = owners(fs.accessKeys(), name);
      Acl access = owners.size() > MAX_OWNERS ? Acl.of(0711) : Acl.searchableBy(owners);
      fs.setxattr(bucket.attr().inode(), Acl.ACCESS, access.toBytes(), false, false);
      fs.objects("/").keepNewFilesPrivate(bucket.attr().inode());
      Tasks tasks =
          new Tasks(PARALLEL, problem -> in.terminal().err().println("ashlar s3: " + problem));
      BucketClosing closing = new BucketClosing(fs, tasks);
      if (!owners.isEmpty()) {
        Subtrees.walk(
            Subtrees.committed(fs),
            bucket.parent(),
            path,
            new MasterReply.Entry(name, bucket.attr()),
            closing);
        tasks.join();
      }
      if (tasks.failures() > 0) {
        return ExitCode.FAILED;
      }
      in.terminal().out().println("Closed the bucket " + name + "." + closing.describe(owners));
      return ExitCode.GOOD;
    }
  }

  /** The uids of the keys with an owner that can use a bucket. */
  private static SortedSet<Integer> owners(AccessKeys keys, String bucket) throws AshlarException {
    Map<String, KeyLimits> limits = keys.limits();
    SortedSet<Integer> uids = new TreeSet<>();
    for (AccessKey key : keys.list()) {
      Matcher owner =
          KeyLimits.OWNER.matcher(limits.getOrDefault(key.id(), KeyLimits.NONE).owner());
      if (key.covers(bucket) && owner.matches()) {
        uids.add(Integer.parseInt(owner.group(1)));
      }
    }
    return uids;
  }

  private String describe(SortedSet<Integer> owners) {
    return (owners.isEmpty()
            ? ""
            : " The owners that its keys name can still reach their own files.")
        + (locked.sum() == 0
            ? ""
            : " They can also read the locked files, whose modes cannot change: "
                + locked.sum()
                + " in all.");
  }

  @Override
  public boolean visit(long parent, String path, MasterReply.Entry entry) throws IOException {
    Attr attr = entry.attr();
    if (entry.name().equals(ObjectVersion.DIRECTORY) || attr.type() == FileType.SYMLINK) {
      return false; // only the bucket's owner can enter the old versions
    }
    int closed = attr.mode() & ~(attr.isDirectory() ? ObjectCommand.UMASK : 0077);
    if (closed != attr.mode()) {
      tasks.start(path, () -> close(attr, closed));
    }
    return attr.isDirectory() && !tasks.stopped();
  }

  private void close(Attr attr, int mode) throws AshlarException {
    try {
      var _ = fs.setattr(attr.inode(), AttrChange.NONE.mode(mode));
      if (attr.isDirectory()) {
        fs.objects("/").keepNewFilesPrivate(attr.inode());
      }
    } catch (AshlarException e) {
      if (e.reason() == ErrorReason.OBJECT_LOCKED) {
        locked.increment();
      } else if (!e.isMissing(attr.inode())) {
        throw e;
      }
    }
  }
}
