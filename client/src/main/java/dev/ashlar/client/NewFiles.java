package dev.ashlar.client;

import dev.ashlar.client.internal.batch.SmallFileCommitter;
import dev.ashlar.client.internal.file.FileCloner;
import dev.ashlar.client.internal.file.PutOptions;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FileNames;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MasterRequest;
import dev.ashlar.protocol.security.Credentials;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Creates files that get their name and their whole content in one step: written, or cloned. */
record NewFiles(
    ClientServices services, SmallFileCommitter smallFiles, @Nullable Credentials credentials) {
  FileWriter stage(String path, StageOptions options) throws AshlarException {
    String name = Paths.name(path);
    FileNames.check(name);
    MasterReply.Resolved existing = Calls.orNull(() -> resolve(path, false), ErrorCode.NOT_FOUND);
    if (existing != null) {
      if (existing.attr().isDirectory()) {
        throw new AshlarException(ErrorCode.IS_DIRECTORY, path + ": is a directory");
      }
      if (!options.replace()) {
        throw new AshlarException(ErrorCode.EXISTS, path + ": already exists");
      }
    }
    return stage(resolve(Paths.parent(path), true).attr().inode(), name, options);
  }

  private MasterReply.Resolved resolve(String path, boolean followLast) throws AshlarException {
    return services
        .masters()
        .query(new MasterRequest.Resolve(path, followLast), MasterReply.Resolved.class);
  }

  FileWriter stage(long parent, String name, StageOptions options) throws AshlarException {
    FileNames.check(name);
    return stage(options.at(parent, List.of(), name), options);
  }

  FileWriter stage(PutOptions put, StageOptions options) throws AshlarException {
    return new NewFileWriter(
        services, smallFiles, credentials, put, () -> options.commitTimeNs(services.world()));
  }

  Attr cloneFile(
      long sourceInode, long parent, String name, StageOptions options, CommitOptions details)
      throws AshlarException {
    PutOptions at = options.at(parent, List.of(), name);
    return FileCloner.cloneFile(
        services,
        sourceInode,
        new PutOptions(details.applyTo(at.name()), at.mode(), at.policy(), at.expectedSize()),
        () -> options.commitTimeNs(services.world()),
        staged -> NewFileWriter.offerTo(services, staged, details.owner()));
  }

  Attr compose(
      List<FileRange> ranges,
      long directory,
      String path,
      StageOptions options,
      CommitOptions commit)
      throws AshlarException {
    PutOptions put = options.below(directory, path);
    return FileCloner.compose(
        services,
        ranges.stream()
            .map(range -> new FileCloner.Source(range.file(), range.offset(), range.length()))
            .toList(),
        new PutOptions(commit.applyTo(put.name()), put.mode(), put.policy(), put.expectedSize()),
        () -> options.commitTimeNs(services.world()));
  }
}
