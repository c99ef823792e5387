package dev.ashlar.launcher;

import dev.ashlar.chunkserver.store.directory.DiskHome;
import dev.ashlar.protocol.security.Exposure;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests which servers may listen beyond loopback. No test opens a port. */
final class ExposureTest {
  private static final String REFUSAL = "without credentials";

  @TempDir Path dir;

  private CommandResult ashlar(String line) {
    return CommandResult.run(line, dir, Map.of());
  }

  @ParameterizedTest
  @CsvSource({
    "master --dir $D/d --client 192.0.2.1 --raft 127.0.0.1, identity.properties",
    "master --dir $D/d --client 127.0.0.1 --raft 192.0.2.1, identity.properties",
    "master --dir $D/d --client 127.0.0.1 --raft 127.0.0.1 --http 0.0.0.0, identity.properties",
    "chunk-server --disk $D/d --masters 127.0.0.1 --listen 192.0.2.1, disk.identity",
    "chunk-server --disk $D/d --masters 127.0.0.1 --listen [::] --advertise 127.0.0.1, disk.identity",
    "chunk-server --disk $D/d --masters 127.0.0.1 --listen 127.0.0.1 --http 0.0.0.0, disk.identity"
  })
  void newServerNeedsCredentialsOrConsent(String server, String identity) throws IOException {
    String line = server + " --name n --check-config";
    ashlar(line).expect(2, REFUSAL, "--insecure");
    ashlar(line + " --insecure").expect(0);
    ashlar("security init $D/ca").expect(0);
    ashlar("security issue $D/ca --name n --out $D/n --role " + server.split(" ", -1)[0]).expect(0);
    ashlar(line + " --credentials $D/n").expect(0);
    Files.writeString(Files.createDirectory(dir.resolve("d")).resolve(identity), "name=n\n");
    ashlar(line).expect(0); // as after an upgrade from 0.7.0
    Exposure.confine(dir.resolve("d"));
    ashlar(line).expect(2, REFUSAL, "--insecure");
    ashlar(line + " --insecure").expect(0);
  }

  @Test
  void newDiskDoesNotCountAsOneOfAnEarlierRelease() throws IOException {
    DiskHome.of(dir.resolve("d")).close();
    ashlar(
            "chunk-server --disk $D/d --masters 127.0.0.1 --listen 192.0.2.1 --name n --check-config")
        .expect(2, REFUSAL, "--insecure");
  }

  @Test
  void localClusterDoesNotOpenItsConsoleToTheNetwork() throws IOException {
    // The directory cannot be created, so the start would fail even without the refusal.
    Files.createFile(dir.resolve("file"));
    ashlar("up --dir $D/file --http 0.0.0.0:7429").expect(2, REFUSAL, "--secure");
  }
}
