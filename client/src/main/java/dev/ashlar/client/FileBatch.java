package dev.ashlar.client;

import dev.ashlar.client.internal.batch.PackWriter;
import dev.ashlar.client.internal.batch.SmallFile;
import dev.ashlar.client.internal.file.PutOptions;
import dev.ashlar.client.internal.session.ClientSettings;
import dev.ashlar.client.internal.session.Failures;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FileNames;
import dev.ashlar.protocol.internal.concurrent.Retry;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ErrorReply;
import dev.ashlar.protocol.message.MasterReply;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Creates many small files in one directory with one chunk and one commit, from a single thread.
 * Each file is created completely or not at all. Not thread-safe.
 */
public final class FileBatch {
  /** The maximum number of files in a batch. */
  public static final int MAX_FILES = CommitFiles.MAX_FILES;

  /** The maximum total size of the files in a batch. */
  public static final int MAX_BYTES = PackWriter.MAX_BYTES;

  private final AshlarFileSystem fs;
  private final long parent;
  private final int mode;
  private final List<Entry> files = new ArrayList<>();
  private int bytes;

  private record Entry(CommitFiles.Name name, byte[] content, long modifiedNs) {}

  /** Starts a batch of files with these permission bits and the directory's policy. */
  public FileBatch(AshlarFileSystem fs, long parent, int mode) {
    this.fs = fs;
    this.parent = parent;
    this.mode = mode;
  }

  /** Copies a file into the batch; TOO_LARGE if it does not fit. */
  public void add(String name, byte[] content) throws AshlarException {
    FileNames.check(name);
    if (files.size() == MAX_FILES || content.length > MAX_BYTES - bytes) {
      throw new AshlarException(
          ErrorCode.TOO_LARGE,
          "%s does not fit: a batch holds %s files and %s bytes. Commit it first, or use stage()"
              .formatted(name, MAX_FILES, MAX_BYTES));
    }
    files.add(
        new Entry(
            CommitFiles.Name.of(parent, name, false),
            content.clone(),
            fs.services().world().wallNs()));
    bytes += content.length;
  }

  /**
   * Makes the files durable and visible, and empties the batch. No existing file is replaced.
   *
   * @return for each file, in order, its attributes or the reason why it was refused
   */
  public List<MasterReply.PackedOutcome> commit() throws AshlarException {
    ClientSettings config = fs.services().config();
    CommitFiles.Created target = new CommitFiles.Created(mode, config.uid(), config.gid(), "");
    List<SmallFile> packed =
        files.stream()
            .map(file ->
                SmallFile.created(
                    target, file.name, ByteBuffer.wrap(file.content), file.modifiedNs))
            .toList();
    AshlarException failure = null;
    try {
      fs.smallFiles().writeNow(packed);
    } catch (AshlarException e) {
      if (packed.stream().noneMatch(file -> file.outcome().isDone())) {
        throw e;
      }
      failure = e;
    }
    List<MasterReply.PackedOutcome> outcomes = new ArrayList<>();
    for (int i = 0; i < files.size(); i++) {
      try {
        outcomes.add(
            new MasterReply.PackedOutcome(finish(files.get(i), packed.get(i), failure), null));
      } catch (AshlarException e) {
        outcomes.add(new MasterReply.PackedOutcome(null, ErrorReply.of(e)));
        if (Retry.isOutage(e)) {
          failure = e; // each further file would wait as long
        }
      }
    }
    files.clear();
    bytes = 0;
    return outcomes;
  }

  /** Returns a file's result. If it was not packed, throws {@code failure} or writes it alone. */
  private Attr finish(Entry file, SmallFile packed, @Nullable AshlarException failure)
      throws AshlarException {
    CompletableFuture<Optional<Attr>> outcome = packed.outcome();
    if (outcome.isCompletedExceptionally()) {
      throw Failures.asAshlar(outcome.exceptionNow());
    }
    Optional<Attr> attr = outcome.getNow(Optional.empty());
    if (attr.isPresent()) {
      return attr.get();
    }
    if (failure != null) {
      throw failure;
    }
    PutOptions options = new PutOptions(file.name, mode, "", file.content.length);
    return NewFileWriter.writeAlone(
        fs.services(), options, packed.content(), file.modifiedNs, null);
  }
}
