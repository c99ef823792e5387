package dev.ashlar.master.server;

import dev.ashlar.master.config.MasterConfig;
import dev.ashlar.master.state.access.RevocationTable;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.access.RevocationFeed;
import dev.ashlar.protocol.internal.storage.ChecksummedFile;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.SecurityReply;
import dev.ashlar.protocol.message.SecurityRequest;
import dev.ashlar.protocol.security.Credentials;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A master's own copy of the revocations, so that followers enforce them too. The list is also
 * cached in a file, because the ports open before the Raft log has been replayed.
 */
record LocalRevocations(Path file, Supplier<@Nullable MasterNode> nodes)
    implements RevocationFeed.Source {
  private static final Logger LOG = LoggerFactory.getLogger(LocalRevocations.class);

  /** Applies the cached list, and returns a feed that is not started yet. */
  static RevocationFeed load(MasterConfig config, Supplier<@Nullable MasterNode> nodes) {
    LocalRevocations local = new LocalRevocations(config.dir().resolve("revocations"), nodes);
    Credentials credentials = config.credentials();
    if (credentials != null) {
      RevocationFeed.apply(local.cached().entries(), credentials);
    }
    return new RevocationFeed(credentials, local, RealWorld.INSTANCE);
  }

  @Override
  public Message ask(SecurityRequest.GetRevocations request) throws AshlarException {
    MasterNode node = nodes.get();
    if (node == null) {
      throw new AshlarException(ErrorCode.RETRY, "This master is starting");
    }
    SecurityReply.Revocations list =
        node.metadata().read(t -> RevocationTable.list(t, request.knownDigest()));
    if (!list.entries().isEmpty() && list.digest() > cached().digest()) {
      save(list);
    }
    return list;
  }

  private SecurityReply.Revocations cached() {
    try {
      if (Files.exists(file)) {
        return new ChecksummedFile<>(file, SecurityReply.Revocations.class).read();
      }
    } catch (IOException e) {
      LOG.warn("Cannot read {}, will rebuild it from the metadata: {}", file, e.toString());
    }
    return new SecurityReply.Revocations(List.of(), 0);
  }

  private void save(SecurityReply.Revocations list) {
    try {
      new ChecksummedFile<>(file, SecurityReply.Revocations.class).write(list);
    } catch (IOException e) {
      LOG.warn("Cannot write {}: {}", file, e.toString());
    }
  }
}
