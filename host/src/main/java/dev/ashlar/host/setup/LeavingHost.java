package dev.ashlar.host.setup;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.admin.Drains;
import dev.ashlar.host.admin.SecurityCommand;
import dev.ashlar.host.previous.PreviousRelease;
import dev.ashlar.host.setup.membership.Cluster;
import dev.ashlar.protocol.message.AdminRequest;
import dev.ashlar.protocol.message.Inventory;
import dev.ashlar.protocol.message.KnownHost;
import java.io.IOException;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;

/**
 * The changes that retire a host. They spare a later host of the same name: the masters check that
 * in the entry of each change, or below feature level 8 a query does just before it.
 *
 * @param issuedUntilMs credentials that were issued later are those of a successor
 */
record LeavingHost(Cluster cluster, KnownHost host, boolean mastersCheck, long issuedUntilMs) {
  static LeavingHost find(Cluster cluster, String name) throws IOException {
    KnownHost host = new KnownHost(name, diskIds(cluster, name));
    boolean mastersCheck = !PreviousRelease.ignoresHostIdentity(cluster.masters().featureLevel());
    return new LeavingHost(
        cluster, host, mastersCheck, mastersCheck ? cluster.masters().issuedUntilMs(name) : 0);
  }

  void drain() throws IOException, InterruptedException {
    administer(AdminRequest.ServerChange.DRAIN);
    Drains.await(
        host.name(),
        () -> cluster.server(host.name()).map(Inventory.Server::drain),
        ChronoUnit.FOREVER.getDuration(),
        cluster::print);
  }

  void remove() throws IOException {
    administer(AdminRequest.ServerChange.REMOVE);
  }

  void revoke() throws UsageException, IOException, InterruptedException {
    if (mastersCheck) {
      Instant until = Instant.ofEpochMilli(cluster.masters().revoke(host, issuedUntilMs));
      SecurityCommand.describeRevocation(host.name(), until).forEach(cluster::print);
    } else {
      requireSameHost();
      cluster.run(new SecurityCommand(), "revoke", host.name(), "--yes");
    }
  }

  private void administer(AdminRequest.ServerChange change) throws IOException {
    if (!mastersCheck) {
      requireSameHost();
    }
    cluster
        .masters()
        .administer(
            new AdminRequest.ChangeServer(
                change, host.name(), false, 0, mastersCheck ? host : null))
        .lines()
        .forEach(cluster::print);
  }

  private void requireSameHost() throws IOException {
    if (host.isReplacedBy(diskIds(cluster, host.name()))) {
      throw new FailedException(host.failure());
    }
  }

  private static List<String> diskIds(Cluster cluster, String name) throws IOException {
    return cluster.disksOf(name).stream()
        .filter(disk -> !disk.id().isEmpty() && !disk.mode().equals("removed"))
        .map(Inventory.Disk::id)
        .toList();
  }
}
