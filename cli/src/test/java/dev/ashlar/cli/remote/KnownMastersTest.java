package dev.ashlar.cli.remote;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Terminal;
import dev.ashlar.client.FakeCluster;
import dev.ashlar.protocol.Policy;
import java.nio.channels.Channels;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.apache.commons.cli.DefaultParser;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A client whose client.conf names only the first of three masters. */
class KnownMastersTest {
  @TempDir Path home;

  private Invocation command(String... arguments) throws Exception {
    Terminal terminal =
        new Terminal(
            System.in,
            System.out,
            Channels.newChannel(System.out),
            System.err,
            false,
            false,
            Map.of("XDG_CONFIG_HOME", home.toString()));
    return new Invocation(new DefaultParser().parse(ClusterOptions.all(), arguments), terminal);
  }

  private void configure(String master) throws Exception {
    Files.writeString(
        Files.createDirectories(home.resolve("ashlar")).resolve("client.conf"),
        "cluster=" + master);
  }

  @Test
  void laterCommandsOutliveTheConfiguredMaster() throws Exception {
    try (FakeCluster cluster = new FakeCluster(1, Policy.parse("mirror-1"), 3)) {
      List<String> all = cluster.config().masters();
      List<String> first = all.subList(0, 1);
      configure(first.getFirst());
      Connection.open(command("--cluster=" + all.get(1))).close();
      assertEquals(first, Connection.config(command()).masters(), "that may be another cluster");
      Connection.open(command()).close();
      assertEquals(all, Connection.config(command()).masters());
      assertEquals(all, KnownMasters.withStored(first, command().terminal()));
      List<String> other = List.of("127.0.0.1:1");
      assertEquals(other, KnownMasters.withStored(other, command().terminal()));

      cluster.masters.getFirst().close();
      cluster.leader = 2;
      try (Connection connection = Connection.open(command())) {
        assertEquals(all, connection.fs().admin().masterAddresses());
      }
      configure(other.getFirst());
      assertEquals(other, Connection.config(command()).masters());
    }
  }
}
