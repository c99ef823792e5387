package dev.ashlar.s3.settings;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.s3.request.Call;
import dev.ashlar.s3.storage.Storage;
import dev.ashlar.s3.wire.Request;
import dev.ashlar.s3.wire.S3Error;
import dev.ashlar.s3.wire.XmlElement;
import dev.ashlar.s3.wire.XmlWriter;
import java.io.IOException;

/**
 * Server-side encryption. The gateway encrypts nothing: AES256 is true of every object if the
 * cluster requires encrypted disks, and of none otherwise. Thread-safe.
 */
public final class Encryption {
  public static final String HEADER = "x-amz-server-side-encryption";

  private static final String AES256 = "AES256";
  private static final String ROOT = "ServerSideEncryptionConfiguration";
  private static final long MAX_AGE_NS = 10_000_000_000L;

  private final Storage storage;
  private volatile boolean encrypted;
  private volatile long askedNs = System.nanoTime() - MAX_AGE_NS;

  public Encryption(Storage storage) {
    this.storage = storage;
  }

  private boolean isEncrypted() throws AshlarException {
    long nowNs = System.nanoTime();
    if (nowNs - askedNs >= MAX_AGE_NS) {
      encrypted = storage.versions().isEncrypted();
      askedNs = nowNs;
    }
    return encrypted;
  }

  /** Checks the header of a request, and sets that of its response. */
  public void negotiate(Call call) throws IOException {
    Request request = call.request();
    String wanted = request.header(HEADER);
    if (wanted != null) {
      require(wanted);
    }
    if (!request.key().isEmpty() && isEncrypted()) {
      call.response().headers().set(HEADER, AES256);
    }
  }

  private void require(String algorithm) throws IOException {
    if (!algorithm.equals(AES256)) {
      throw S3Error.unsupported("Server-side encryption other than AES256");
    }
    if (!isEncrypted()) {
      throw S3Error.NOT_IMPLEMENTED.because(
          "AES256 needs encrypted disks: put all masters and chunk servers on LUKS, and start them with --require-encryption. See Encryption in the manual");
    }
  }

  public void get(Call call) throws IOException {
    var _ = storage.bucket(call.request().bucket());
    if (!isEncrypted()) {
      throw S3Error.NO_SUCH_ENCRYPTION.because("The cluster does not require encrypted disks");
    }
    call.response()
        .send(
            new XmlWriter(ROOT)
                .start("Rule")
                .start("ApplyServerSideEncryptionByDefault")
                .add("SSEAlgorithm", AES256));
  }

  public void put(Call call) throws IOException {
    var _ = storage.bucket(call.request().bucket());
    XmlElement document = call.document(ROOT, Call.SMALL_DOCUMENT_BYTES);
    var _ = document.required("Rule");
    for (XmlElement rule : document.all("Rule")) {
      for (XmlElement setting : rule.all("ApplyServerSideEncryptionByDefault")) {
        require(setting.required("SSEAlgorithm"));
      }
    }
    call.response().send(200);
  }

  /** As in S3, the default stays in force. */
  public void delete(Call call) throws IOException {
    var _ = storage.bucket(call.request().bucket());
    call.response().send(204);
  }
}
