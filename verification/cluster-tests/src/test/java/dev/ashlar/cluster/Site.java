package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.maintenance.BackgroundReclamation;
import dev.ashlar.maintenance.Worker;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.WorkShare;
import dev.ashlar.protocol.security.Credentials;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.function.Consumer;

/** A secure cluster in this JVM, with a client that has unrestricted credentials. */
final class Site implements AutoCloseable {
  final InProcessCluster cluster;
  final AshlarFileSystem fs;
  final VolumeService volumes;
  final Path credentials;
  private final Path adminCredentials;
  private final Path jobCredentials;
  private Worker worker;

  Site(Path dir) throws IOException {
    this(dir, _ -> {});
  }

  Site(Path dir, Consumer<InProcessCluster> setUp) throws IOException {
    cluster = new InProcessCluster(dir, 1, 3).empty(); // tests count all snapshots of a volume
    setUp.accept(cluster);
    cluster.secure();
    cluster.start();
    credentials = cluster.issueDirectory(PeerIdentity.of("client", IdentityRole.CLIENT));
    adminCredentials = cluster.issueDirectory(PeerIdentity.of("operator", IdentityRole.ADMIN));
    jobCredentials = cluster.issueDirectory(PeerIdentity.of("site", IdentityRole.REPLICATION));
    fs = cluster.connect(Credentials.load(credentials));
    volumes = new VolumeService(fs, RealWorld.INSTANCE, "the test", Duration.ofSeconds(30));
  }

  /** Starts the job for the volumes, which clones wait for in a secure cluster. */
  void startVolumeJob() throws IOException {
    worker = InProcessCluster.worker(cluster.master(1));
    worker.runOnPrimary(
        Catalog.JOB, (files, _) -> new BackgroundReclamation(files, () -> WorkShare.ALL));
  }

  /** The options that make this site the target of {@code replicate}. */
  String target() {
    return " --to " + cluster.address() + " --to-credentials " + credentials;
  }

  /** The same, with the replication role. */
  String trustedTarget() {
    return " --to " + cluster.address() + " --to-credentials " + jobCredentials;
  }

  AshlarFileSystem connectAsAdmin() throws IOException {
    return cluster.connect(Credentials.load(adminCredentials));
  }

  /** Runs a command line whose words are separated by single spaces. */
  CommandRun attempt(String line, byte[] input) {
    return CommandRun.of(
        Map.of("ASHLAR_CLUSTER", cluster.address(), "ASHLAR_CREDENTIALS", credentials.toString()),
        input,
        line.strip().split(" ", -1));
  }

  CommandRun run(String line, byte... input) {
    CommandRun result = attempt(line, input);
    assertEquals(0, result.exit(), result::err);
    return result;
  }

  /** Runs a command line as an admin, and returns its output. */
  String administer(String line) {
    return run(line + " --credentials " + adminCredentials).text();
  }

  /** Runs a command that must fail, and returns its error message. */
  String refused(String line) {
    CommandRun result = attempt(line, new byte[0]);
    assertNotEquals(0, result.exit(), line);
    return result.err();
  }

  @Override
  public void close() {
    if (worker != null) {
      worker.close();
    }
    fs.close();
    cluster.close();
  }
}
