package dev.ashlar.client.internal.batch;

import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.Names;
import dev.ashlar.client.internal.stripe.ChunkUpload;
import dev.ashlar.client.internal.stripe.StagingFile;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.CommitFiles.Name;
import dev.ashlar.protocol.message.CommittedChunk;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply.FilesCommitted;
import dev.ashlar.protocol.message.MasterReply;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Writes packs: chunks with the concatenated content of small files. It reuses one {@link
 * StagingFile}, and each commit also allocates the next chunk, so a pack costs one Raft entry. Not
 * thread-safe.
 */
public final class PackWriter implements AutoCloseable {
  /** The name of a pack in messages. */
  public static final String NAME = "a pack of small files";

  /** The maximum size of a pack. It is below a chunk's, to bound the latency. */
  public static final int MAX_BYTES = 4 << 20;

  private final ClientServices services;
  private @Nullable StagingFile staging;
  private boolean useReserve;

  /** The files' requested policy. If it is empty, the directory of {@code policySource} decides. */
  private String requestedPolicy = "";

  private @Nullable Name policySource;

  public PackWriter(ClientServices services) {
    this.services = services;
  }

  /** Lets later packs use the capacity that is reserved for compaction. */
  public void useReserve(boolean allowed) {
    useReserve = allowed;
    close();
  }

  /**
   * Writes and commits files that ask for the same policy and are either all new or all leased.
   * Gives each file its outcome, unless it was withdrawn.
   *
   * @param more whether to stage a chunk for the next pack
   * @throws AshlarException an error for all the files that have no outcome. After CONFLICT or
   *     LEASE_LOST the staged data is gone, and they can be written again.
   */
  public void write(List<SmallFile> files, boolean more) throws AshlarException {
    List<SmallFile> left = files;
    try {
      while (!left.isEmpty()) {
        left = left.subList(writePack(left, more), left.size());
      }
    } catch (AshlarException e) {
      close();
      throw e;
    }
  }

  /** Writes as many of the files as fit into one chunk, and returns their number. */
  private int writePack(List<SmallFile> files, boolean more) throws AshlarException {
    SmallFile first = files.stream().filter(file -> file.bytes() > 0).findFirst().orElse(null);
    if (first == null) {
      commit(null, files, List.of(), false);
      return files.size();
    }
    StagingFile staged;
    List<SmallFile> packed;
    List<CommittedChunk> chunks;
    try {
      staged = stage(first, !useReserve);
      packed = SmallFile.prefix(files, staged.allocator().effective(staged.policy()).chunkBytes());
      chunks = upload(staged, packed);
    } catch (AshlarException e) {
      // Other directories may have other permissions, or a policy for which there are enough disks.
      if (e.code() != ErrorCode.TIMEOUT) {
        files.stream().filter(file -> !inDirectoryOfPolicy(file)).forEach(SmallFile::decline);
      }
      throw e;
    }
    // The file, or a narrower code, needs more chunks.
    if (packed.isEmpty() || chunks.size() > 1) {
      List<SmallFile> declined = packed.isEmpty() ? files.subList(0, 1) : packed;
      declined.forEach(SmallFile::decline);
      close();
      return declined.size();
    }
    commit(staged, packed, chunks, more);
    return packed.size();
  }

  private StagingFile stage(SmallFile first, boolean withChunk) throws AshlarException {
    if (staging == null || !requestedPolicy.equals(first.policy())) {
      close();
      Name name = first.name();
      requestedPolicy = first.policy();
      policySource = name;
      long directory = name == null ? 0 : Names.existingDirectory(services.masters(), name);
      staging = StagingFile.create(services, directory, 0, requestedPolicy, withChunk);
      staging.allocator().useReserve(useReserve);
    }
    return staging;
  }

  private boolean inDirectoryOfPolicy(SmallFile file) {
    Name name = file.name();
    return name == null
        || (policySource != null
            && name.parent() == policySource.parent()
            && name.directories().equals(policySource.directories()));
  }

  private List<CommittedChunk> upload(StagingFile staged, List<SmallFile> files)
      throws AshlarException {
    ChunkUpload.Source content =
        writer -> writer.write(files.stream().map(SmallFile::content).toList());
    long bytes = files.stream().mapToLong(SmallFile::bytes).sum();
    return ChunkUpload.run(services, NAME, staged.allocator(), staged.policy(), bytes, content)
        .chunks();
  }

  /** Commits the files that were not withdrawn. Files that are all empty need no staging file. */
  private void commit(
      @Nullable StagingFile staged,
      List<SmallFile> files,
      List<CommittedChunk> chunks,
      boolean more)
      throws AshlarException {
    int slot = chunks.isEmpty() ? 0 : chunks.getFirst().index();
    List<SmallFile> committed = new ArrayList<>();
    List<CommitFiles.File> entries = new ArrayList<>();
    long offset = 0;
    for (SmallFile file : files) {
      if (file.beginCommit()) {
        committed.add(file);
        entries.add(file.at(slot, offset));
      }
      offset += file.bytes();
    }
    if (committed.isEmpty()) {
      close();
      return;
    }
    CommitFiles command =
        staged == null
            ? new CommitFiles(0, 0, 0, chunks, entries, ExtentCommand.Allocation.NONE)
            : new CommitFiles(
                staged.lease().inode(),
                staged.lease().epoch(),
                0,
                chunks,
                entries,
                staged.allocator().refill(staged.policy(), more ? 1 : 0));
    // The writer of a leased file must learn the outcome. A put gives up at the deadline instead,
    // so that it cannot replace a file that its caller writes later.
    FilesCommitted reply =
        files.getFirst().isNew()
            ? services.masters().commit(command)
            : services.masters().submitUntilDecided(command, FilesCommitted.class);
    if (staged != null) {
      staged.allocator().addPreallocated(command.next(), reply.next());
    }
    for (int i = 0; i < committed.size(); i++) {
      committed.get(i).settle(reply.outcomes().get(i).attr(), reply.refusal(i));
    }
    if (reply.outcomes().stream()
        .map(MasterReply.PackedOutcome::refusal)
        .anyMatch(refusal -> refusal != null && refusal.code() == ErrorCode.CONFLICT)) {
      close(); // the next pack asks a directory for its policy again
    }
  }

  /** Releases what was staged ahead. The writer stays usable. */
  @Override
  public void close() {
    StagingFile old = staging;
    staging = null;
    if (old != null) {
      old.close();
    }
  }
}
