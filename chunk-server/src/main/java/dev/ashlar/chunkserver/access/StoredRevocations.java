package dev.ashlar.chunkserver.access;

import dev.ashlar.protocol.access.RevocationFeed;
import dev.ashlar.protocol.internal.storage.ChecksummedFile;
import dev.ashlar.protocol.message.SecurityReply;
import dev.ashlar.protocol.security.Credentials;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the revocations on each disk, so that they hold when the server starts without masters.
 * Without credentials it does nothing. Thread-safe.
 */
public final class StoredRevocations {
  private static final Logger LOG = LoggerFactory.getLogger(StoredRevocations.class);
  private static final String FILE = "revocations";

  /**
   * @param issuer the name of the CA, since a disk of another cluster must not revoke anything
   */
  record Stored(String issuer, List<SecurityReply.Revocation> entries) {}

  private final @Nullable Credentials credentials;

  /** The hash of the list that each directory was last given. */
  private final Map<Path, Integer> saved = new ConcurrentHashMap<>();

  public StoredRevocations(@Nullable Credentials credentials) {
    this.credentials = credentials;
  }

  private static ChecksummedFile<Stored> file(Path disk) {
    return new ChecksummedFile<>(disk.resolve(FILE), Stored.class);
  }

  private static String issuer(Credentials credentials) {
    return credentials.certificate().getIssuerX500Principal().getName();
  }

  /** Applies the list of a disk. Call this before the disk is served. It blocks. */
  public void load(Path disk) {
    saved.remove(disk);
    try {
      if (credentials != null && Files.exists(disk.resolve(FILE))) {
        Stored stored = file(disk).read();
        if (stored.issuer.equals(issuer(credentials))) {
          RevocationFeed.apply(stored.entries, credentials);
        }
      }
    } catch (IOException e) {
      LOG.warn("Ignoring {}: {}", disk.resolve(FILE), e.toString());
    }
  }

  public boolean isOutdated(Path disk) {
    return credentials != null
        && credentials.peers().revocations().hashCode() != saved.getOrDefault(disk, 0);
  }

  /** Blocks. After a failure, it waits for the next revocation or the reopening of the disk. */
  public void save(Path disk) {
    Credentials own = Objects.requireNonNull(credentials);
    Map<String, Long> all = new TreeMap<>(own.peers().revocations());
    try {
      file(disk)
          .write(
              new Stored(
                  issuer(own),
                  all.entrySet().stream()
                      .map(e -> new SecurityReply.Revocation(e.getKey(), e.getValue()))
                      .toList()));
    } catch (IOException e) {
      LOG.warn("Cannot write {}: {}", disk.resolve(FILE), e.toString());
    }
    saved.put(disk, all.hashCode());
  }
}
