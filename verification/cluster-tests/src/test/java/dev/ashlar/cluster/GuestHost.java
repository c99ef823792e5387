package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.testing.JavaProcess;
import dev.ashlar.torture.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * An emulated {@link Guest} that is a client host of a cluster. It runs this build, and all other
 * programs, from the read-only root of this machine. Its only network is a relay from its own
 * loopback ports to those of the cluster.
 */
@SuppressWarnings("InlineFormatString") // whole scripts would hide the code around them
final class GuestHost {
  /** An emulated JVM can need a minute to start. */
  private static final Duration SCRIPT_LIMIT = Duration.ofMinutes(6);

  /** The ports of a local cluster that clients use: the masters' and the first chunk servers'. */
  private static final int CLIENT_PORTS = 13;

  private static final String INIT =
      """
      mkdir /host; mount -t 9p -o ro,trans=virtio,cache=loose,msize=512000 host /host
      for d in dev proc sys; do mount --bind /$d /host/$d; done; mount -t tmpfs run /host/run
      ln -s /proc/self/fd /dev/fd; mkdir /host/run/mnt /host/run/tmp
      ip link set lo up; ip link set eth0 up; ip address add 10.0.2.15/24 dev eth0
      for port in $(seq %d %d); do nc -ll -p $port -e nc 10.0.2.100 $port & done
      echo "booted Linux $(uname -r)"
      while read -r script; do
        code=0; chroot /host /bin/bash "$script" </dev/null || code=$?
        [ $code = 0 ] || { dmesg | tail -n 30; tail -n 40 /host/run/.local/state/ashlar/* || true; }
        echo "$script ended with $code."
      done
      """;

  private static final String PRELUDE =
      """
      set -euo pipefail
      trap 'echo "failed: $BASH_COMMAND"' ERR
      cd /run
      export PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/run TMPDIR=/run/tmp ASHLAR_CLUSTER=%s JAVA_HOME='%s'
      export JAVA_TOOL_OPTIONS='-XX:TieredStopAtLevel=1 -XX:+UnlockDiagnosticVMOptions -XX:-BytecodeVerificationRemote -XX:-UsePerfData -Djava.io.tmpdir=/run/tmp -Dashlar.erasure.kernel=scalar'
      volume() { '%s' volume "$@"; }
      mapped() { volume mapped --json | jq -r --arg name $1 ".[] | select(.name == \\$name) | $2"; }
      in_flight() { [ "$(awk '{ print $1 + $2 }' /sys/block/${1#/dev/}/inflight)" != 0 ]; }
      await() { until "$@"; do sleep 0.2; done; }
      refused() { if "$@"; then echo "not refused: $*"; exit 1; fi; }
      """;

  private final Path dir;
  private final String prelude;
  private final VolumeRig.Job qemu;
  private int scripts;

  /** The rig stops the guest. */
  GuestHost(LocalCluster cluster, VolumeRig rig, Path dir) throws IOException {
    this.dir = dir;
    prelude =
        PRELUDE.formatted(
            cluster.address(),
            System.getProperty("java.home"),
            String.join("' '", JavaProcess.ashlar()));
    int first = Integer.parseInt(cluster.address().split(":", -1)[1]);
    String relays =
        IntStream.range(first, first + CLIENT_PORTS)
            .mapToObj(port ->
                ",guestfwd=tcp:10.0.2.100:%d-cmd:busybox nc 127.0.0.1 %d".formatted(port, port))
            .collect(Collectors.joining());
    qemu =
        Guest.boot(
            rig,
            dir,
            INIT.formatted(first, first + CLIENT_PORTS - 1),
            "-m 2048 -virtfs local,path=/,mount_tag=host,security_model=none,readonly=on,multidevs=remap"
                + " -device virtio-net-pci,netdev=relay,romfile= -netdev 'user,id=relay,restrict=on"
                + relays
                + "'");
    qemu.awaitOutput("booted Linux");
  }

  /** Runs a bash script in /run, which must succeed. Its background jobs go on afterwards. */
  void sh(String script) throws IOException {
    Path file = Files.writeString(dir.resolve("script-" + ++scripts), prelude + script);
    int start = qemu.output().length();
    qemu.process().outputWriter().append(file + "\n").flush();
    Pattern end = Pattern.compile(Pattern.quote(file + " ended with ") + "(\\d+)[.]");
    try {
      Await.until(
          "the script ends",
          SCRIPT_LIMIT,
          () -> !qemu.process().isAlive() || end.matcher(qemu.output()).find());
    } catch (AssertionError e) {
      qemu.process().destroyForcibly(); // no later script could run
      throw new AssertionError(script + qemu.output().substring(start), e);
    }
    String output = qemu.output().substring(start);
    Matcher ended = end.matcher(output);
    assertEquals("0", ended.find() ? ended.group(1) : "the guest's end", output);
  }
}
