package dev.ashlar.client.internal.session;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ExtentReply.FilesCommitted;

/** Sends commits to the masters. */
public interface CommitSender {
  /**
   * Submits a commit, which is applied once despite retries.
   *
   * @param untilDecided whether to retry without a deadline; see {@link
   *     MasterClient#submitUntilDecided}
   */
  FilesCommitted send(CommitFiles commit, boolean untilDecided) throws AshlarException;
}
