package dev.ashlar.client.internal.level1;

import dev.ashlar.client.internal.batch.PackWriter;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.Lease;
import dev.ashlar.client.internal.stripe.ChunkPlaces;
import dev.ashlar.client.internal.stripe.ChunkUpload;
import dev.ashlar.client.internal.stripe.ContentWriter;
import dev.ashlar.client.internal.stripe.FixedChunks;
import dev.ashlar.client.internal.stripe.StagingFile;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.CommittedChunk;
import dev.ashlar.protocol.message.ExtentReply.FilesCommitted;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterReply.PackedOutcome;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/**
 * Translates the commits of new files into {@link Command.Commit} and {@link Command.CommitPack}.
 */
record FixedChunkWrites(ClientServices services) implements FixedChunks {
  @Override
  public ChunkPlaces places(Lease lease) {
    return new FixedChunkAllocator(services, lease);
  }

  @Override
  public List<CommittedChunk> upload(StagingFile pack, long bytes, ChunkUpload.Source content)
      throws AshlarException {
    try (ContentWriter writer =
        new ContentWriter(PackWriter.NAME, services, pack.policy(), places(pack.lease()))) {
      writer.expect(bytes);
      content.writeTo(writer);
      writer.seal();
      return writer.takeSealed();
    }
  }

  @Override
  public FilesCommitted commit(CommitFiles commit) throws AshlarException {
    return new FilesCommitted(
        commit.isPack() ? commitPack(commit) : List.of(new PackedOutcome(commitFile(commit), null)),
        null,
        List.of());
  }

  private Attr commitFile(CommitFiles commit) throws AshlarException {
    CommitFiles.File file = commit.files().getFirst();
    CommitFiles.Name name = file.name();
    return services
        .masters()
        .change(
            new Command.Commit(
                commit.inode(),
                commit.epoch(),
                commit.chunks(),
                file.size(),
                file.modifiedNs(),
                name == null ? Command.Link.NONE : OldCommits.linkOf(services.level(), name),
                name != null));
  }

  private List<PackedOutcome> commitPack(CommitFiles commit) throws AshlarException {
    List<Command.PackedFile> files = new ArrayList<>();
    for (CommitFiles.File file : commit.files()) {
      CommitFiles.Created target = (CommitFiles.Created) file.target();
      files.add(
          new Command.PackedFile(
              OldCommits.linkOf(services.level(), Objects.requireNonNull(file.name())),
              target.mode(),
              target.uid(),
              target.gid(),
              target.policy(),
              file.edits().isEmpty() ? 0 : file.edits().getFirst().chunkOffset(),
              file.size(),
              file.modifiedNs()));
    }
    Command pack =
        new Command.CommitPack(
            commit.inode(), commit.epoch(), commit.chunks(), files, List.of(), false, new long[0]);
    return services.masters().submit(pack, MasterReply.Packed.class).outcomes();
  }
}
