package dev.ashlar.bench;

import dev.ashlar.linux.Programs;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.NullMarked;

/**
 * A switch with a link to each host and to this process, which is the client. tc-tbf(8) limits each
 * link in both directions. The switch and the hosts are network namespaces that end with their
 * processes. This process must have a namespace of its own too, so that there is no route out.
 */
@NullMarked
final class ShapedNetwork {
  static final int DEFAULT_MEGABITS = 1000;
  static final int DEFAULT_QUEUE_MS = 50;
  private static final int CLIENT = 0;
  private static final String SUBNET = "10.0.0.";
  private static final Pattern SENT = Pattern.compile("Sent (\\d+) bytes");

  /** As seen from the client. */
  enum Direction {
    IN,
    OUT
  }

  private final int megabits;
  private final int queueMs;

  /** The process that holds the switch's namespace, or 0. */
  private long bridge;

  /**
   * @param queueMs the delay at which the queue of a link is full, and drops packets
   */
  ShapedNetwork(int megabits, int queueMs) {
    this.megabits = megabits;
    this.queueMs = queueMs;
  }

  int megabits() {
    return megabits;
  }

  static String address(int host) {
    return SUBNET + (host + 1);
  }

  /**
   * Connects a new host, and returns a command that runs its arguments there. The first call also
   * creates the switch and connects the client.
   */
  List<String> join(HostCluster cluster, int host) throws IOException {
    if (bridge == 0) {
      bridge = newNamespace(cluster);
      run(bridge, "ip link add name switch up type bridge");
      connect(ProcessHandle.current().pid(), CLIENT);
    }
    long namespace = newNamespace(cluster);
    connect(namespace, host);
    return enter(namespace);
  }

  private static long newNamespace(HostCluster cluster) throws IOException {
    Process holder =
        cluster.spawn(
            new ProcessBuilder(
                    "unshare", "--net", "sh", "-c", "ip link set lo up && echo && read x")
                .redirectErrorStream(true));
    String error = holder.inputReader().readLine();
    if (!"".equals(error)) {
      throw new IOException("Cannot create a network namespace: " + error);
    }
    return holder.pid();
  }

  private void connect(long namespace, int host) throws IOException {
    String port = "port" + host;
    String limit = " root tbf burst 128kb rate " + megabits + "mbit latency " + queueMs + "ms";
    run(bridge, "ip link add " + port + " type veth peer name eth0 netns " + namespace);
    run(bridge, "ip link set " + port + " master switch up");
    run(bridge, "tc qdisc add dev " + port + limit);
    run(namespace, "ip address add " + address(host) + "/24 dev eth0 noprefixroute");
    run(namespace, "ip link set eth0 up");
    // CUBIC is the usual default, and fills the queues. The machine may have another.
    run(namespace, "ip route add " + SUBNET + "0/24 dev eth0 congctl cubic");
    run(namespace, "tc qdisc add dev eth0" + limit);
  }

  /** The bytes that have crossed the client's link, with all headers. */
  long clientBytes(Direction direction) throws IOException {
    String statistics =
        direction == Direction.IN
            ? run(bridge, "tc -s qdisc show dev port" + CLIENT)
            : run(ProcessHandle.current().pid(), "tc -s qdisc show dev eth0");
    Matcher sent = SENT.matcher(statistics);
    if (!sent.find()) {
      throw new IOException("tc printed no byte count: " + statistics);
    }
    return Long.parseLong(sent.group(1));
  }

  private static List<String> enter(long namespace) {
    return List.of("nsenter", "--net", "--target", Long.toString(namespace));
  }

  private static String run(long namespace, String command) throws IOException {
    List<String> words = new ArrayList<>(enter(namespace));
    words.addAll(List.of(command.split(" ", -1)));
    return Programs.run(words).checked(command);
  }
}
