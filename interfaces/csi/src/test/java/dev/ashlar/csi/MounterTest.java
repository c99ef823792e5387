package dev.ashlar.csi;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.grpc.Context;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class MounterTest {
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
