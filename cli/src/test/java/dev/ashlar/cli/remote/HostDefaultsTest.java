package dev.ashlar.cli.remote;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Terminal;
import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.apache.commons.cli.DefaultParser;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Which cluster and credentials a command takes from client.conf. */
class HostDefaultsTest {
  @TempDir Path home;

  private Invocation command(String settings, String... arguments) throws Exception {
    Path directory = Files.createDirectories(home.resolve("ashlar/credentials/client"));
    Files.writeString(directory.resolve("../../client.conf"), settings);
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

  @Test
  void credentialsApplyOnlyToTheirCluster() throws Exception {
    String settings = "cluster=10.0.0.1:7420,10.0.0.2:7420\ncredentials=credentials/admin";
    Path admin = home.resolve("ashlar/credentials/admin");
    assertEquals(
        List.of("10.0.0.1:7420", "10.0.0.2:7420"), Connection.config(command(settings)).masters());
    assertEquals(admin, CredentialsOption.directory(command(settings)));
    assertEquals(admin, CredentialsOption.directory(command(settings, "--cluster=10.0.0.2:7420")));
    assertNull(CredentialsOption.directory(command(settings, "--cluster=10.0.0.9:7420")));
    assertNull(CredentialsOption.directory(command(settings, "--credentials=")));
    assertNull(CredentialsOption.directory(command("cluster=10.0.0.1:7420")));
  }

  @Test
  void mountsAndGatewaysDoNotDefaultToAnAdministrator() throws Exception {
    String settings = "cluster=10.0.0.1:7420\ncredentials=credentials/admin";
    Path admin = home.resolve("ashlar/credentials/admin");
    assertEquals(
        admin.resolveSibling("client"), CredentialsOption.directoryForServing(command(settings)));
    assertEquals(
        admin, CredentialsOption.directoryForServing(command(settings, "--credentials=" + admin)));
  }

  @Test
  void fileOfKnownMastersYieldsOnlyAddresses() throws IOException {
    Path file = Files.writeString(home.resolve("masters"), "h1:7420\nroot:x:0\n\n[::1]:7420\n");
    assertEquals(List.of("h1:7420", "[::1]:7420"), MasterLists.read(file));
    assertEquals(List.of(), MasterLists.read(Files.createSymbolicLink(home.resolve("link"), file)));
  }
}
