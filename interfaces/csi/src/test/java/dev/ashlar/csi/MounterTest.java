package dev.ashlar.csi;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.cli.ExitCode;
import dev.ashlar.csi.v1.RunResponse;
import io.grpc.Context;
import io.grpc.StatusRuntimeException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class MounterTest {
  @Test
  void outdatedMounterIsReportedWithTheRemedy() {
    String answerOf050 = "ashlar volume map: Unknown option --movable. Try 'ashlar volume --help'.";
    Mounter old =
        _ -> RunResponse.newBuilder().setExitCode(ExitCode.USAGE).setErrors(answerOf050).build();
    String message =
        assertThrows(
                StatusRuntimeException.class, () -> old.ashlar("volume", "map", "v", "--movable"))
            .getMessage();
    assertTrue(message.contains("--movable") && message.contains("csi.mounterImage"), message);
  }

  @Test
  void devicesAreKeptWhileNoPodHasThemOpen() throws Exception {
    assertEquals(
        "volume map v --no-recall",
        Mounter.local(() -> List.of("echo")).ashlar("volume", "map", "v"));
  }

  @Test
  void chosenDriverReachesTheMapCommand() throws Exception {
    Mounter echo = Mounter.local(() -> List.of("echo"));
    assertEquals(
        "volume map v --io-timeout=60s --driver=loop --no-recall",
        new Mappings(echo, Duration.ofMinutes(1), "loop").map("v", List.of()));
  }

  /** Otherwise each retry of the kubelet would start another command. */
  @Test
  void commandOutlastsACancelledCall(@TempDir Path dir) throws Exception {
    Path socket = dir.resolve("mounter.sock");
    try (RpcServer server = new RpcServer();
        Context.CancellableContext call = Context.current().withCancellation()) {
      server.add(Rpc.RUN, Mounter.local(() -> List.of("echo"))::run);
      server.start(socket);
      call.cancel(null);
      assertEquals(
          "volume mapped", call.call(() -> Mounter.remote(socket).ashlar("volume", "mapped")));
    }
  }
}
