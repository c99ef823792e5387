package dev.ashlar.s3.storage;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ObjectStore;
import dev.ashlar.client.ObjectVersions;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.concurrent.WorkerThread;
import dev.ashlar.protocol.message.BucketSettings;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.s3.request.Call;
import dev.ashlar.s3.rules.StorageClasses;
import dev.ashlar.s3.wire.Request;
import java.io.IOException;
import java.time.InstantSource;
import java.util.Collections;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** The gateway's cluster client and its root directory, with helpers that operations share. */
public record Storage(
    AshlarFileSystem fs,
    String root,
    InstantSource clock,
    boolean allowsPublic,
    StorageClasses classes) {
  private static final int PARALLEL_COMMANDS = 16;

  @FunctionalInterface
  public interface Task<T> {
    void run(T item) throws IOException;
  }

  public ObjectStore objects() {
    return fs.objects(root);
  }

  /** Fails unless the bucket exists. */
  public ObjectReply.Found find(String bucket, String key, List<String> xattrs) throws IOException {
    return StoredObject.requireBucket(objects().find(bucket, key, xattrs));
  }

  public ObjectVersions versions() {
    return objects().versions();
  }

  /** For the changes of a request, which the masters attribute to its key. */
  public ObjectVersions versions(Call call) {
    return versions().forKey(call.access().key().name(), call.request().bucket());
  }

  /** Like {@link #find}, for a version or, with the empty text, the latest. */
  public ObjectReply.ResolvedObject resolve(
      String bucket, String key, String version, List<String> xattrs) throws IOException {
    ObjectReply.ResolvedObject resolved = versions().find(bucket, key, version, xattrs);
    var _ = StoredObject.requireBucket(resolved.found());
    return resolved;
  }

  /** Looks up the version that a request names. */
  public StoredObject require(Call call, List<String> xattrs) throws IOException {
    Request request = call.request();
    return RequestedVersion.require(
        call,
        resolve(request.bucket(), request.key(), RequestedVersion.id(request), xattrs).found());
  }

  public BucketSettings settings(String bucket) throws IOException {
    return resolve(bucket, "", "", List.of()).settings();
  }

  public long bucket(String name) throws IOException {
    return find(name, "", List.of()).bucket();
  }

  public long nowNs() {
    return TimeUnit.MILLISECONDS.toNanos(clock.millis());
  }

  /** Sets an extended attribute, or removes it if the value is null. */
  public void setXattr(long inode, String name, byte @Nullable [] value) throws AshlarException {
    setXattr(versions(), inode, name, value);
  }

  /** The same for a setting of which the masters record who has changed it. */
  public void setXattr(Call call, long inode, String name, byte @Nullable [] value)
      throws AshlarException {
    setXattr(versions(call), inode, name, value);
  }

  private static void setXattr(
      ObjectVersions sender, long inode, String name, byte @Nullable [] value)
      throws AshlarException {
    try {
      sender.setXattr(inode, name, value);
    } catch (AshlarException e) {
      // A concurrent delete is treated as if it came after this change.
      if (e.code() != ErrorCode.NO_ATTRIBUTE && !e.isMissing(inode)) {
        throw e;
      }
    }
  }

  /** Runs several tasks at a time, so that their commands share the syncs of the log. */
  public static <T> void inParallel(List<T> items, Task<T> task) throws IOException {
    Queue<T> left = new ConcurrentLinkedQueue<>(items);
    Callable<Boolean> worker =
        () -> {
          for (T item = left.poll(); item != null; item = left.poll()) {
            task.run(item);
          }
          return true;
        };
    try (ExecutorService threads = WorkerThread.virtualExecutor("s3-command")) {
      for (Future<Boolean> done :
          threads.invokeAll(
              Collections.nCopies(Math.min(items.size(), PARALLEL_COMMANDS), worker))) {
        done.get();
      }
    } catch (ExecutionException e) {
      if (e.getCause() instanceof IOException cause) {
        throw cause;
      }
      throw new IllegalStateException(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("Interrupted", e);
    }
  }
}
