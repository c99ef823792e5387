package dev.ashlar.host.setup;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.cli.CliCommand;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import dev.ashlar.host.admin.Confirmation;
import dev.ashlar.host.admin.RecoverySources;
import dev.ashlar.host.setup.machine.Host;
import dev.ashlar.host.setup.machine.Masters;
import dev.ashlar.host.setup.machine.Safeguards;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.FeatureLevel;
import dev.ashlar.protocol.internal.disk.DiskDetails;
import dev.ashlar.protocol.internal.disk.Drive;
import dev.ashlar.protocol.message.AdminRequest;
import dev.ashlar.protocol.message.ClusterStatus;
import dev.ashlar.protocol.message.FeatureReply;
import dev.ashlar.protocol.message.HealthReport;
import dev.ashlar.protocol.message.Inventory;
import dev.ashlar.protocol.message.KnownHost;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.MonitorReply;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * A connection to a model of a cluster, whose state is in the {@link FakeMachine#facts}:
 *
 * <pre>
 * master HOST     the name of the host's master
 * member NAME     the host of a master that votes
 * rival NAME      the same, for masters that only this host reaches
 * server HOST     active or drained
 * disk HOST PATH  active, draining, drained or removed
 * state PATH      of a disk that is not as its server
 * earlier PATH    the id of a failed disk that this host had at the path
 * progress ADDR   of the disks that the chunk server at this address is opening
 * away            if a silent disk has the last copy of a chunk
 * new-leader      if no heartbeat has arrived since an election; health waits for them
 * old-level       if the cluster has not been upgraded yet
 * maintenance HOST, revoked HOST, policy, backup, held
 * </pre>
 *
 * Host hN has the address 127.0.0.N, or 127.0.1.N after a move, to which nothing is sent. An unsafe
 * request fails the test.
 *
 * @param addresses of the masters that the client knows
 */
record FakeCluster(FakeMachine machine, List<String> addresses) implements Masters {
  static String address(String host, int port) {
    return "127.0.0." + host.substring(1) + ":" + port;
  }

  static String diskId(String host, String path) {
    return "%08x".formatted((host + path).hashCode());
  }

  @Override
  public Optional<Safeguards> safeguards(List<String> bucketRoots) {
    return Optional.of(new Safeguards(false, false, false, false, List.of()));
  }

  private Map<String, String> facts() {
    return machine.facts;
  }

  private String answeringMaster() throws AshlarException {
    machine.countQuery();
    for (Map.Entry<String, String> master : machine.all("master").entrySet()) {
      if (machine.runs(master.getKey(), Host.MASTER_UNIT)
          && addresses.stream()
              .anyMatch(other ->
                  other
                      .replace("127.0.1.", "127.0.0.")
                      .equals(address(master.getKey(), Host.MASTER_PORT)))) {
        return master.getValue();
      }
    }
    throw new AshlarException(ErrorCode.UNAVAILABLE, "No master answers");
  }

  private Map<String, String> members() {
    boolean isLocal = addresses.equals(List.of(address(FakeMachine.NAME, Host.MASTER_PORT)));
    return machine.all(isLocal && !machine.all("rival").isEmpty() ? "rival" : "member");
  }

  private boolean runs(String member) {
    String host = members().get(member);
    return member.equals(facts().get("master " + host)) && machine.runs(host, Host.MASTER_UNIT);
  }

  private void requireLeader() throws AshlarException {
    answeringMaster();
    Map<String, String> members = members();
    if (2 * members.keySet().stream().filter(this::runs).count() <= members.size()) {
      throw new AshlarException(ErrorCode.UNAVAILABLE, "There is no leader");
    }
  }

  @Override
  public ClusterStatus status() throws AshlarException {
    List<ClusterStatus.Master> masters = new ArrayList<>();
    members()
        .forEach((name, host) ->
            masters.add(
                new ClusterStatus.Master(
                    name,
                    address(host, Host.MASTER_PORT),
                    address(host, Host.RAFT_PORT),
                    false,
                    runs(name),
                    0)));
    return new ClusterStatus(
        1,
        facts().get("policy"),
        answeringMaster(),
        "",
        1,
        masters,
        List.of(),
        List.of(),
        List.of(),
        new ClusterStatus.Redundancy(
            1, 0, 0, 0, 0, 0, List.of(), facts().containsKey("away") ? 1 : 0),
        null,
        0,
        0,
        0);
  }

  @Override
  public Inventory inventory() throws AshlarException {
    requireLeader();
    List<Inventory.Server> servers = new ArrayList<>();
    List<Inventory.Disk> disks = new ArrayList<>();
    machine
        .all("server")
        .forEach((host, mode) -> {
          String settled = machine.runs(host, Host.SERVER_UNIT) ? "up" : "down";
          String state = facts().containsKey("new-leader") ? "suspect" : settled;
          long maintenanceMs = facts().containsKey("maintenance " + host) ? 1 : 0;
          Inventory.Drain drain =
              mode.equals("drained") ? new Inventory.Drain(true, 0, 0, "") : null;
          servers.add(
              new Inventory.Server(
                  host,
                  address(host, Host.SERVER_PORT),
                  host,
                  state,
                  mode,
                  0,
                  0,
                  0,
                  maintenanceMs,
                  drain));
          machine
              .all("disk " + host)
              .forEach((path, use) ->
                  disks.add(
                      new Inventory.Disk(
                          diskId(host, path),
                          host,
                          path,
                          facts().getOrDefault("state " + path, state),
                          use,
                          0,
                          0,
                          0,
                          "",
                          null)));
        });
    machine
        .all("earlier")
        .forEach((path, id) ->
            disks.add(
                new Inventory.Disk(
                    id, FakeMachine.NAME, path, "failed", "active", 0, 0, 0, "", null)));
    return new Inventory(servers, disks, new Inventory.Movement(0, 0));
  }

  @Override
  public FeatureReply.Features features() throws AshlarException {
    requireLeader();
    return new FeatureReply.Features(FeatureLevel.LATEST, FeatureLevel.LATEST, false, 0);
  }

  @Override
  public int featureLevel() throws AshlarException {
    return features().level() - (facts().containsKey("old-level") ? 1 : 0);
  }

  @Override
  public HealthReport health() throws AshlarException {
    requireLeader();
    facts().remove("new-leader");
    return new HealthReport(List.of(), new HealthReport.Tolerance(2, 1, 1, 1));
  }

  @Override
  public MonitorReply.Ssds ssds() {
    return MonitorReply.Ssds.NONE;
  }

  @Override
  public MasterReply.Space space() {
    return new MasterReply.Space(0, 0, 0, 0, 0, facts().get("policy"));
  }

  private void change(String key, String value) throws AshlarException {
    change(null, key, value);
  }

  private void change(KnownHost host, String key, String value) throws AshlarException {
    assertFalse(isHeld(), "the cluster is read-only");
    machine.effect(key + " = " + value);
    if (host != null
        && host.isReplacedBy(
            machine.all("disk " + host.name()).keySet().stream()
                .map(path -> diskId(host.name(), path))
                .toList())) {
      throw new AshlarException(ErrorCode.CONFLICT, host.failure());
    }
    facts().compute(key, (_, _) -> value);
  }

  @Override
  public String progress() {
    return "";
  }

  @Override
  public String diskProgress(String serverAddress) {
    return facts().getOrDefault("progress " + serverAddress, "");
  }

  @Override
  public String administer(AdminRequest request) throws AshlarException {
    switch (request) {
      case AdminRequest.ChangeServer m -> {
        String name = m.server();
        switch (m.change()) {
          case DRAIN -> change(m.host(), "server " + name, "drained");
          case REMOVE -> {
            boolean idle =
                !machine.runs(name, Host.SERVER_UNIT)
                    || "drained".equals(facts().get("server " + name));
            change(m.host(), "server " + name, null);
            assertTrue(idle);
            facts().keySet().removeIf(key -> key.startsWith("disk " + name));
          }
          case MAINTENANCE -> change("maintenance " + name, "");
          case RESUME -> change("maintenance " + name, null);
        }
      }
      case AdminRequest.ChangeDisk m when m.change() == AdminRequest.DiskChange.RESUME ->
          change("disk " + m.disk().replace(':', ' '), "active");
      default -> throw new AssertionError("Not modelled: " + request);
    }
    return "";
  }

  @Override
  public long issuedUntilMs(String name) {
    return 1;
  }

  @Override
  public long revoke(KnownHost host, long issuedUntilMs) throws AshlarException {
    change(host, "revoked " + host.name(), "");
    return issuedUntilMs;
  }

  @Override
  public void awaitArchive() throws AshlarException {
    change("backup", "");
  }

  @Override
  public boolean isHeld() throws AshlarException {
    requireLeader();
    return facts().containsKey("held");
  }

  @Override
  public boolean awaitsDecision() throws AshlarException {
    return isHeld();
  }

  @Override
  public boolean serverAnswers(String address) {
    return machine.runs(FakeMachine.NAME, Host.SERVER_UNIT);
  }

  @Override
  public void requireNoMajority(List<String> masters) throws FailedException {
    try {
      new FakeCluster(machine, masters).requireLeader();
    } catch (AshlarException e) {
      return;
    }
    throw new FailedException("A majority of the masters still runs");
  }

  @Override
  public void recover(
      RecoverySources sources,
      Path directory,
      boolean acceptFollows,
      Terminal terminal,
      Confirmation confirmation)
      throws UsageException, IOException {
    assertTrue(machine.runs(FakeMachine.NAME, Host.SERVER_UNIT));
    confirmation.require("Recover?");
    machine.effect("recover");
    Files.createFile(Files.createDirectories(directory).resolve("restored"));
  }

  @Override
  public boolean completeRecovery(Terminal terminal, Confirmation beforeAccept)
      throws UsageException, IOException {
    if (isHeld()) {
      beforeAccept.require("Accept?");
      machine.effect("accept");
      facts().remove("held");
    }
    return true;
  }

  @Override
  public int run(CliCommand command, Invocation in) throws AshlarException {
    List<String> words = in.operands();
    String operand = words.get(1);
    switch (command.name() + " " + words.getFirst()) {
      case "policy default" -> change("policy", operand);
      case "security revoke" -> change("revoked " + operand, "");
      case "disk drain" ->
          change(disk(operand), facts().containsKey("away") ? "draining" : "drained");
      case "disk remove" -> {
        assertEquals(
            facts().containsValue("failed") ? "active" : "drained", facts().get(disk(operand)));
        change(disk(operand), "removed");
      }
      case "masters add" -> addMember(operand);
      case "masters remove" -> change("member " + operand, null);
      case "masters replace" -> {
        addMember(words.get(2));
        if (facts().get("member " + operand).equals(facts().get("member " + words.get(2)))) {
          facts().remove("member " + operand); // at one address, this is a single change
        } else {
          change("member " + operand, null);
        }
      }
      default -> throw new AssertionError("Not modelled: " + command.name() + " " + words);
    }
    return 0;
  }

  private void addMember(String name) throws AshlarException {
    assertNull(facts().get("member " + name), "already a member");
    change("member " + name, name.split("-", 2)[0]);
  }

  private String disk(String id) throws AshlarException {
    Inventory.Disk disk =
        inventory().disks().stream().filter(d -> d.id().equals(id)).findAny().orElseThrow();
    return "disk " + disk.server() + " " + disk.path();
  }

  /** Each drive's serial number is SN- and its disk's id. */
  @Override
  public Map<String, DiskDetails> diskDetails() throws AshlarException {
    Map<String, DiskDetails> details = new HashMap<>();
    for (var disk : inventory().disks()) {
      List<Drive> drives = List.of(new Drive("", "", "SN-" + disk.id(), null));
      details.put(
          disk.id(),
          new DiskDetails(disk.id(), "ok", 0, 0, 0, 0, "hdd", drives, 0, 0, 0, 0, 0, 0, 0, 0));
    }
    return details;
  }

  @Override
  public void close() {}
}
