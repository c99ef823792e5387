package dev.ashlar.master.server;

import dev.ashlar.master.backup.RestoredDirectory;
import dev.ashlar.master.config.MasterConfig;
import dev.ashlar.master.config.MasterConfig.Peer;
import dev.ashlar.master.config.MasterIdentity;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.MasterReply.Introduced;
import dev.ashlar.protocol.message.MonitorRequest.RejoinMaster;
import java.io.IOException;
import java.nio.file.Files;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.HexFormat;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Implements {@code --rejoin}, with which a master that has lost its directory replaces itself
 * without new arguments, as it must in Kubernetes. A master's name belongs to its directory. So a
 * new directory in a running cluster gets a new name, and the other masters vote it in, as with
 * {@code masters replace}.
 *
 * <p>If no other master answers at the start, {@link ClusterBootstrap} waits for them, and refuses
 * the old name. The master is then configured again.
 */
public final class Rejoin {
  private static final Logger LOG = LoggerFactory.getLogger(Rejoin.class);
  private static final Duration RETRY = Duration.ofSeconds(5);

  private Rejoin() {}

  /** The configuration with the name that the directory has, or that it needs. */
  public static MasterConfig configure(MasterConfig config) throws IOException {
    RecoveryFence.setAside(config.dir());
    MasterIdentity found = MasterIdentity.find(config.dir(), config.name());
    if (found != null && found.formed()) {
      return config.as(found.name(), found.founders().isEmpty());
    }
    if (!RestoredDirectory.pendingBackup(config.dir()).isEmpty()) {
      return config;
    }
    String name = found == null ? config.name() : found.name();
    if (!runsWithout(config, name, found == null ? 0 : found.incarnation())) {
      return config.as(name, config.join() || !name.equals(config.name()));
    }
    String fresh = config.name() + "-" + HexFormat.of().toHexDigits(new SecureRandom().nextInt());
    LOG.info("{} has lost its directory, and rejoins as {}", config.name(), fresh);
    Files.deleteIfExists(config.dir().resolve(MasterIdentity.FILE)); // it has never voted
    return config.as(fresh, true);
  }

  /** Whether another master belongs to a cluster that this directory has not founded. */
  private static boolean runsWithout(MasterConfig config, String name, long incarnation) {
    try (MasterClient client = new MasterClient(name, config.credentials())) {
      for (Peer peer : config.others()) {
        try {
          Introduced other = client.introduce(peer.clientAddress(), incarnation);
          if (other.formed()) {
            return incarnation == 0 || other.callerKnownAs() != incarnation;
          }
        } catch (AshlarException e) {
          LOG.debug("{} does not answer: {}", peer.name(), e.getMessage());
        }
      }
    }
    return false;
  }

  /** Asks the leader for a place among the members, until this running master has one. */
  public static void enter(MasterConfig config) throws InterruptedException {
    RejoinMaster request =
        new RejoinMaster(
            config.name(), config.raftAddress(), config.clientAddress(), config.peers().size());
    try (MasterClient client = new MasterClient(config.name(), config.credentials())) {
      while (true) {
        for (Peer peer : config.others()) {
          try {
            LOG.info(client.rejoin(peer.clientAddress(), request));
            return;
          } catch (AshlarException e) {
            LOG.warn("Cannot rejoin through {}, will retry: {}", peer.name(), e.toString());
          }
        }
        Thread.sleep(RETRY);
      }
    }
  }
}
