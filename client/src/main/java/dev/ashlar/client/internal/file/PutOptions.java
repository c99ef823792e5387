package dev.ashlar.client.internal.file;

import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.Names;
import dev.ashlar.client.internal.stripe.StagingFile;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.CommitFiles.Name;

/** A file that is put. The public {@code StageOptions} documents the attributes. */
public record PutOptions(Name name, int mode, String policy, long expectedSize) {
  /** Creates the file without its name. */
  public StagingFile stage(ClientServices services, boolean withChunk) throws AshlarException {
    return StagingFile.create(
        services, Names.existingDirectory(services.masters(), name), mode, policy, withChunk);
  }
}
