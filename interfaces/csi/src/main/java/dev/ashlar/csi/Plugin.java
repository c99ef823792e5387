package dev.ashlar.csi;

import com.google.protobuf.BoolValue;
import dev.ashlar.cli.ProgramInfo;
import dev.ashlar.csi.v1.Capabilities;
import dev.ashlar.csi.v1.PluginInfo;
import dev.ashlar.csi.v1.ProbeResponse;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Registers the driver's gRPC services, and answers the CSI identity and capability calls. */
final class Plugin {
  static final String NAME = "csi.ashlar.dev";

  // The CSI specification's PluginCapability: Service.CONTROLLER_SERVICE, VolumeExpansion.ONLINE.
  private static final int CONTROLLER_SERVICE = 1;
  private static final int ONLINE_EXPANSION = 1;

  // Its ControllerServiceCapability.RPC.Type. Names that the node also has get a prefix here.
  private static final int CREATE_DELETE_VOLUME = 1;
  private static final int PUBLISH_UNPUBLISH_VOLUME = 2;
  private static final int LIST_VOLUMES = 3;
  private static final int GET_CAPACITY = 4;
  private static final int CREATE_DELETE_SNAPSHOT = 5;
  private static final int LIST_SNAPSHOTS = 6;
  private static final int CLONE_VOLUME = 7;
  private static final int CONTROLLER_EXPAND_VOLUME = 9;
  private static final int CONTROLLER_SINGLE_NODE_MULTI_WRITER = 13;

  // Its NodeServiceCapability.RPC.Type.
  private static final int STAGE_UNSTAGE_VOLUME = 1;
  private static final int GET_VOLUME_STATS = 2;
  private static final int NODE_EXPAND_VOLUME = 3;
  private static final int VOLUME_CONDITION = 4;
  private static final int NODE_SINGLE_NODE_MULTI_WRITER = 5;

  private static final int[] CONTROLLER_CALLS = {
    CREATE_DELETE_VOLUME,
    PUBLISH_UNPUBLISH_VOLUME,
    LIST_VOLUMES,
    GET_CAPACITY,
    CREATE_DELETE_SNAPSHOT,
    LIST_SNAPSHOTS,
    CLONE_VOLUME,
    CONTROLLER_EXPAND_VOLUME,
    CONTROLLER_SINGLE_NODE_MULTI_WRITER
  };

  private static final int[] NODE_CALLS = {
    STAGE_UNSTAGE_VOLUME,
    GET_VOLUME_STATS,
    NODE_EXPAND_VOLUME,
    VOLUME_CONDITION,
    NODE_SINGLE_NODE_MULTI_WRITER
  };

  private Plugin() {}

  static void register(
      RpcServer server, Cluster cluster, boolean controller, @Nullable NodeService node) {
    server.add(
        Rpc.GET_PLUGIN_INFO,
        _ -> PluginInfo.newBuilder().setName(NAME).setVendorVersion(ProgramInfo.VERSION).build());
    // A failed probe gets the driver restarted, which would not help against an outage of the
    // cluster. The probe therefore always reports that the driver is ready.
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
