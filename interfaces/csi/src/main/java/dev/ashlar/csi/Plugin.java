package dev.ashlar.csi;

import com.google.protobuf.BoolValue;
import dev.ashlar.cli.internal.process.ProgramInfo;
import dev.ashlar.csi.v1.Capabilities;
import dev.ashlar.csi.v1.PluginInfo;
import dev.ashlar.csi.v1.ProbeResponse;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Registers the driver's gRPC services, and answers the CSI identity and capability calls. */
final class Plugin {
  static final String NAME = "csi.ashlar.dev";

  // The numbers of capabilities in the standard.
  private static final int CONTROLLER_SERVICE = 1;
  private static final int ONLINE_EXPANSION = 1;

  /**
   * Volumes, attachment, their list, capacity, snapshots, their list, cloning, expansion and the
   * modes for one node.
   */
  private static final int[] CONTROLLER_CALLS = {1, 2, 3, 4, 5, 6, 7, 9, 13};

  /** Staging, statistics, expansion, conditions and the modes for one node. */
  private static final int[] NODE_CALLS = {1, 2, 3, 4, 5};

  private Plugin() {}

  static void register(
      RpcServer server, Cluster cluster, boolean controller, @Nullable NodeService node) {
    server.add(
        Rpc.GET_PLUGIN_INFO,
        _ -> PluginInfo.newBuilder().setName(NAME).setVendorVersion(ProgramInfo.VERSION).build());
    // A restart would not help against an outage of the cluster.
    server.add(Rpc.PROBE, _ -> ProbeResponse.newBuilder().setReady(BoolValue.of(true)).build());
    server.add(
        Rpc.GET_PLUGIN_CAPABILITIES,
        _ ->
            capabilities(CONTROLLER_SERVICE).toBuilder()
                .addCapabilities(
                    Capabilities.Capability.newBuilder().setVolumeExpansion(type(ONLINE_EXPANSION)))
                .build());
    if (controller) {
      server.add(Rpc.CONTROLLER_GET_CAPABILITIES, _ -> capabilities(CONTROLLER_CALLS));
      new VolumeService(cluster).register(server);
      new SnapshotService(cluster).register(server);
      new AttachmentService(cluster).register(server);
    }
    if (node != null) {
      server.add(Rpc.NODE_GET_CAPABILITIES, _ -> capabilities(NODE_CALLS));
      node.register(server);
    }
  }

  private static Capabilities.Type type(int number) {
    return Capabilities.Type.newBuilder().setType(number).build();
  }

  private static Capabilities capabilities(int... numbers) {
    return Capabilities.newBuilder()
        .addAllCapabilities(
            IntStream.of(numbers)
                .mapToObj(
                    number -> Capabilities.Capability.newBuilder().setType(type(number)).build())
                .toList())
        .build();
  }
}
