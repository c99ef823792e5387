package dev.ashlar.client.internal.file;

import dev.ashlar.client.internal.read.StripedReader;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.Detached;
import dev.ashlar.client.internal.session.Lease;
import dev.ashlar.client.internal.session.Waits;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongSupplier;

/** Creates a file that shares its data with versions of others. */
public final class FileCloner {
  /** Commands that are in flight together share the syncs of the log. */
  private static final int PARALLEL_SOURCES = 16;

  /** A range of a version of a file. */
  public record Source(Attr file, long offset, long length) {}

  /** Changes the attributes of the new file while it has no name. */
  @FunctionalInterface
  public interface Preparation {
    void prepare(Attr staged) throws AshlarException;
  }

  private FileCloner() {}

  /** Clones the current version of a file. An empty policy means the source's. */
  public static Attr cloneFile(
      ClientServices services,
      long sourceInode,
      PutOptions options,
      LongSupplier modifiedNs,
      Preparation preparation)
      throws AshlarException {
    try (StripedReader source = StripedReader.open(services, sourceInode)) {
      String policy = options.policy().isEmpty() ? source.attr().policy() : options.policy();
      return compose(
          services,
          List.of(new Source(source.attr(), 0, source.size())),
          new PutOptions(options.name(), options.mode(), policy, source.size()),
          modifiedNs,
          preparation);
    }
  }

  /** Builds the file without a name, in steps of bounded cost, and then names it. */
  public static Attr compose(
      ClientServices services, List<Source> sources, PutOptions options, LongSupplier modifiedNs)
      throws AshlarException {
    return compose(services, sources, options, modifiedNs, _ -> {});
  }

  private static Attr compose(
      ClientServices services,
      List<Source> sources,
      PutOptions options,
      LongSupplier modifiedNs,
      Preparation preparation)
      throws AshlarException {
    var staged = options.stage(services, false);
    try (Lease target = staged.lease()) {
      preparation.prepare(staged.attr());
      long size = 0;
      Deque<CompletableFuture<Boolean>> running = new ArrayDeque<>();
      for (Source source : sources) {
        long offset = size;
        size = Math.addExact(size, source.length);
        if (sources.size() == 1) {
          append(services, source, target, offset);
        } else {
          running.add(
              Detached.start(
                  services.world(),
                  "ashlar-client-clone",
                  () -> append(services, source, target, offset)));
        }
        while (running.size() >= PARALLEL_SOURCES) {
          Waits.await(services.world(), running.remove());
        }
      }
      while (!running.isEmpty()) {
        Waits.await(services.world(), running.remove());
      }
      CommitFiles.File file =
          new CommitFiles.File(
              target.target(ExtentCommand.LATEST, true),
              List.of(),
              size,
              modifiedNs.getAsLong(),
              options.name());
      Attr attr =
          services
              .masters()
              .commit(target.commit(0, List.of(), file, ExtentCommand.Allocation.NONE))
              .attr();
      target.releasedByCommit();
      return attr;
    }
  }

  private static void append(ClientServices services, Source source, Lease target, long offset)
      throws AshlarException {
    for (long done = 0; done < source.length; ) {
      Command step =
          new ExtentCommand.CloneRange(
              target.inode(),
              target.epoch(),
              offset + done,
              source.file.inode(),
              source.file.version(),
              source.offset + done,
              source.length - done,
              false);
      done += services.masters().submit(step, ExtentReply.Cloned.class).length();
    }
  }
}
