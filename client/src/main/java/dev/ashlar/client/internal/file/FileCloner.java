package dev.ashlar.client.internal.file;

import dev.ashlar.client.internal.read.StripedReader;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.client.internal.session.Lease;
import dev.ashlar.client.internal.stripe.StagingFile;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentReply;
import java.util.List;
import java.util.function.LongSupplier;

/** Creates a file that shares all data with one version of another. */
public final class FileCloner {
  private FileCloner() {}

  /** Builds the clone without a name, in steps of bounded cost, and then names it. */
  public static Attr cloneFile(
      ClientServices services, long sourceInode, PutOptions options, LongSupplier modifiedNs)
      throws AshlarException {
    services.level().requireExtents("Cloning a file");
    try (StripedReader source = StripedReader.open(services, "file " + sourceInode, sourceInode);
        Lease target =
            StagingFile.create(
                    services,
                    options.name().parent(),
                    options.mode(),
                    options.policy().isEmpty() ? source.attr().policy() : options.policy(),
                    false)
                .lease()) {
      for (long done = 0; done < source.size(); ) {
        Command step =
            new ExtentCommand.CloneRange(
                target.inode(),
                target.epoch(),
                done,
                sourceInode,
                source.attr().version(),
                done,
                source.size() - done,
                false);
        done += services.masters().submit(step, ExtentReply.Cloned.class).length();
      }
      CommitFiles.File file =
          new CommitFiles.File(
              target.target(ExtentCommand.LATEST, true),
              List.of(),
              source.size(),
              modifiedNs.getAsLong(),
              options.name());
      Attr attr =
          services
              .commits()
              .send(target.commit(0, List.of(), file, ExtentCommand.Allocation.NONE), false)
              .attr();
      target.releasedByCommit();
      return attr;
    }
  }
}
