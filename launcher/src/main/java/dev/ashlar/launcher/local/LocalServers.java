package dev.ashlar.launcher.local;

import dev.ashlar.cli.Durations;
import dev.ashlar.cli.gateway.InsecureOption;
import dev.ashlar.cli.process.JavaCommand;
import dev.ashlar.cli.process.JavaCommand.Kind;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** Builds the command line of each server of a local cluster, as an operator would type it. */
public record LocalServers(ClusterDirectory directory, ClusterSettings settings) {
  private static final JavaCommand.Memory MASTER = new JavaCommand.Memory(384, 16, 256);
  private static final JavaCommand.Memory CHUNK_SERVER = new JavaCommand.Memory(160, 8, 192);

  /**
   * One master or chunk server.
   *
   * @param arguments its command, without pid file and log
   */
  public record Member(String name, boolean master, List<Integer> ports, List<String> arguments) {}

  /** Returns all servers, masters first. */
  public List<Member> all() {
    List<Member> all = new ArrayList<>(masters());
    all.addAll(servers());
    return all;
  }

  public List<Member> masters() {
    return IntStream.rangeClosed(1, settings.masters()).mapToObj(this::master).toList();
  }

  public List<Member> servers() {
    return IntStream.rangeClosed(1, settings.servers()).mapToObj(this::server).toList();
  }

  private Member master(int i) {
    String name = settings.masterNames().get(i - 1);
    List<String> a = new ArrayList<>(List.of("master", "--name", name));
    Collections.addAll(a, "--dir", directory.master(name).toString());
    Collections.addAll(a, "--client", address(settings.masterPort(i)));
    Collections.addAll(a, "--raft", address(settings.raftPort(i)));
    Collections.addAll(a, "--peers", peers());
    Collections.addAll(a, "--policy", settings.policy());
    Collections.addAll(a, "--down-after", Durations.exact(settings.downAfter()));
    a.add("--read-lease"); // a pause of this machine stops all masters alike
    a.add(new LocalCredentials(directory, settings).flag(name));
    a.addAll(settings.each().masterArguments());
    return new Member(name, true, List.of(settings.masterPort(i), settings.raftPort(i)), a);
  }

  /**
   * Returns a master that joins the running cluster.
   *
   * @param i from 1
   */
  public Member joining(int i) {
    Member m = master(i);
    List<String> a = new ArrayList<>(m.arguments);
    a.add("--join");
    return new Member(m.name, true, m.ports, a);
  }

  private String peers() {
    return IntStream.rangeClosed(1, settings.masters())
        .mapToObj(i ->
            settings.masterNames().get(i - 1)
                + "="
                + address(settings.raftPort(i))
                + "/"
                + address(settings.masterPort(i)))
        .collect(Collectors.joining(","));
  }

  private Member server(int i) {
    String name = settings.serverNames().get(i - 1);
    List<String> a = new ArrayList<>(List.of("chunk-server", "--name", name));
    Collections.addAll(a, "--listen", address(settings.serverPort(i)));
    Collections.addAll(a, "--masters", settings.address());
    List<Path> disks = new ArrayList<>();
    for (int disk = 1; disk <= settings.disks(); disk++) {
      disks.add(directory.disk(name, disk));
    }
    if (settings.each().used() && !settings.formed() && name.equals(UsedHardware.SERVER)) {
      disks.add(UsedHardware.oldDisk(directory));
    }
    a.add(new LocalCredentials(directory, settings).flag(name));
    a.addAll(settings.each().arguments(name, i, disks));
    return new Member(name, false, List.of(settings.serverPort(i)), a);
  }

  private static String address(int port) {
    return ClusterSettings.HOST + ":" + port;
  }

  /** Returns the command line that runs a server as a separate process. */
  List<String> process(Member m) {
    return process(m.master, arguments(m));
  }

  /** Returns the arguments of a server that runs as a separate process. */
  public List<String> arguments(Member m) {
    List<String> arguments = new ArrayList<>(m.arguments);
    arguments.add("--http=" + new LocalHttp(settings).of(m.name));
    if (new LocalHttp(settings).isChosenWithoutCredentials()) {
      arguments.add("--" + InsecureOption.NAME); // 'up' has checked the address
    }
    Collections.addAll(arguments, "--pid-file", directory.pid(m.name).toString());
    Collections.addAll(arguments, "--log", directory.log(m.name).toString());
    return arguments;
  }

  /** Returns the command line for one server, with memory limits for a small cluster. */
  public static List<String> process(boolean master, List<String> arguments) {
    return master
        ? JavaCommand.server(Kind.MASTER, MASTER, arguments)
        : JavaCommand.server(Kind.SERVER, CHUNK_SERVER, arguments);
  }
}
