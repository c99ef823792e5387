package dev.ashlar.client.internal.stripe;

import dev.ashlar.client.internal.read.ContentStream;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import java.util.Optional;

/** Writes a byte stream to new chunks, and starts over if their disks are not writable. */
public final class ChunkUpload {
  /** How often data is written again after commits have rejected its chunks. */
  public static final int MAX_REWRITES = 3;

  private static final int MAX_ATTEMPTS = 3;

  /** Produces the stream; called again if the upload starts over. */
  @FunctionalInterface
  public interface Source {
    void writeTo(ContentWriter writer) throws AshlarException;
  }

  private ChunkUpload() {}

  /**
   * Uploads {@code length} bytes, under a narrower policy while disks are absent. A failure leaves
   * nothing staged.
   */
  public static UploadedChunks run(
      ClientServices services,
      String name,
      ChunkAllocator allocator,
      Policy policy,
      long length,
      Source source)
      throws AshlarException {
    Policy code = allocator.effective(policy);
    for (int attempt = 1; ; ) {
      StreamChunks chunks = new StreamChunks(allocator, code, length);
      if (attempt == MAX_ATTEMPTS) {
        chunks.markLastAttempt();
      }
      try (ContentWriter writer = new ContentWriter(name, services, code, chunks)) {
        writer.expect(length);
        source.writeTo(writer);
        writer.seal();
        services.stats().uploads.increment();
        return chunks.result(writer.takeSealed());
      } catch (AshlarException e) {
        chunks.discardAll();
        Optional<Policy> narrower = allocator.narrow(policy, e);
        if (narrower.isPresent()) {
          code = narrower.get(); // each offer needs less than the last, and one may be declined
        } else if (e.code() != ErrorCode.CONFLICT || attempt++ == MAX_ATTEMPTS) {
          throw WriteErrors.finalError(e);
        }
      }
    }
  }

  /** Reads a range of an uploaded stream back from the blocks that are left. */
  public static Source readBack(
      UploadedChunks uploaded, ClientServices services, String name, long from, long end) {
    return writer -> {
      try (ContentStream stream =
          new ContentStream(services, uploaded, name, from, end, end - from)) {
        while (stream.position() < end) {
          writer.write(stream.next(Long.MAX_VALUE));
        }
      }
    };
  }
}
