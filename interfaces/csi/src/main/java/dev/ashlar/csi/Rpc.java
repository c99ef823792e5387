package dev.ashlar.csi;

import com.google.protobuf.Message;
import dev.ashlar.csi.v1.Capabilities;
import dev.ashlar.csi.v1.CapacityRequest;
import dev.ashlar.csi.v1.CapacityResponse;
import dev.ashlar.csi.v1.ControllerExpandRequest;
import dev.ashlar.csi.v1.ControllerPublishRequest;
import dev.ashlar.csi.v1.ControllerPublishResponse;
import dev.ashlar.csi.v1.ControllerUnpublishRequest;
import dev.ashlar.csi.v1.CreateSnapshotRequest;
import dev.ashlar.csi.v1.CreateVolumeRequest;
import dev.ashlar.csi.v1.DeleteRequest;
import dev.ashlar.csi.v1.Empty;
import dev.ashlar.csi.v1.ExpandResponse;
import dev.ashlar.csi.v1.ListRequest;
import dev.ashlar.csi.v1.NodeInfo;
import dev.ashlar.csi.v1.PathRequest;
import dev.ashlar.csi.v1.PluginInfo;
import dev.ashlar.csi.v1.ProbeResponse;
import dev.ashlar.csi.v1.PublishRequest;
import dev.ashlar.csi.v1.RunRequest;
import dev.ashlar.csi.v1.RunResponse;
import dev.ashlar.csi.v1.SnapshotPage;
import dev.ashlar.csi.v1.SnapshotResponse;
import dev.ashlar.csi.v1.StageRequest;
import dev.ashlar.csi.v1.ValidateRequest;
import dev.ashlar.csi.v1.ValidateResponse;
import dev.ashlar.csi.v1.VolumePage;
import dev.ashlar.csi.v1.VolumeResponse;
import dev.ashlar.csi.v1.VolumeStats;
import io.grpc.MethodDescriptor;
import io.grpc.protobuf.ProtoUtils;

/** The gRPC methods of the driver. */
final class Rpc {
  static final MethodDescriptor<Empty, PluginInfo> GET_PLUGIN_INFO =
      method("csi.v1.Identity/GetPluginInfo", Empty.class, PluginInfo.class);
  static final MethodDescriptor<Empty, Capabilities> GET_PLUGIN_CAPABILITIES =
      method("csi.v1.Identity/GetPluginCapabilities", Empty.class, Capabilities.class);
  static final MethodDescriptor<Empty, ProbeResponse> PROBE =
      method("csi.v1.Identity/Probe", Empty.class, ProbeResponse.class);
  static final MethodDescriptor<Empty, Capabilities> CONTROLLER_GET_CAPABILITIES =
      method("csi.v1.Controller/ControllerGetCapabilities", Empty.class, Capabilities.class);
  static final MethodDescriptor<CreateVolumeRequest, VolumeResponse> CREATE_VOLUME =
      method("csi.v1.Controller/CreateVolume", CreateVolumeRequest.class, VolumeResponse.class);
  static final MethodDescriptor<DeleteRequest, Empty> DELETE_VOLUME =
      method("csi.v1.Controller/DeleteVolume", DeleteRequest.class, Empty.class);
  static final MethodDescriptor<ControllerPublishRequest, ControllerPublishResponse>
      CONTROLLER_PUBLISH_VOLUME =
          method(
              "csi.v1.Controller/ControllerPublishVolume",
              ControllerPublishRequest.class,
              ControllerPublishResponse.class);
  static final MethodDescriptor<ControllerUnpublishRequest, Empty> CONTROLLER_UNPUBLISH_VOLUME =
      method(
          "csi.v1.Controller/ControllerUnpublishVolume",
          ControllerUnpublishRequest.class,
          Empty.class);
  static final MethodDescriptor<ValidateRequest, ValidateResponse> VALIDATE_VOLUME_CAPABILITIES =
      method(
          "csi.v1.Controller/ValidateVolumeCapabilities",
          ValidateRequest.class,
          ValidateResponse.class);
  static final MethodDescriptor<ListRequest, VolumePage> LIST_VOLUMES =
      method("csi.v1.Controller/ListVolumes", ListRequest.class, VolumePage.class);
  static final MethodDescriptor<CapacityRequest, CapacityResponse> GET_CAPACITY =
      method("csi.v1.Controller/GetCapacity", CapacityRequest.class, CapacityResponse.class);
  static final MethodDescriptor<ControllerExpandRequest, ExpandResponse> CONTROLLER_EXPAND_VOLUME =
      method(
          "csi.v1.Controller/ControllerExpandVolume",
          ControllerExpandRequest.class,
          ExpandResponse.class);
  static final MethodDescriptor<CreateSnapshotRequest, SnapshotResponse> CREATE_SNAPSHOT =
      method(
          "csi.v1.Controller/CreateSnapshot", CreateSnapshotRequest.class, SnapshotResponse.class);
  static final MethodDescriptor<DeleteRequest, Empty> DELETE_SNAPSHOT =
      method("csi.v1.Controller/DeleteSnapshot", DeleteRequest.class, Empty.class);
  static final MethodDescriptor<ListRequest, SnapshotPage> LIST_SNAPSHOTS =
      method("csi.v1.Controller/ListSnapshots", ListRequest.class, SnapshotPage.class);
  static final MethodDescriptor<Empty, Capabilities> NODE_GET_CAPABILITIES =
      method("csi.v1.Node/NodeGetCapabilities", Empty.class, Capabilities.class);
  static final MethodDescriptor<Empty, NodeInfo> NODE_GET_INFO =
      method("csi.v1.Node/NodeGetInfo", Empty.class, NodeInfo.class);
  static final MethodDescriptor<StageRequest, Empty> NODE_STAGE_VOLUME =
      method("csi.v1.Node/NodeStageVolume", StageRequest.class, Empty.class);
  static final MethodDescriptor<PathRequest, Empty> NODE_UNSTAGE_VOLUME =
      method("csi.v1.Node/NodeUnstageVolume", PathRequest.class, Empty.class);
  static final MethodDescriptor<PublishRequest, Empty> NODE_PUBLISH_VOLUME =
      method("csi.v1.Node/NodePublishVolume", PublishRequest.class, Empty.class);
  static final MethodDescriptor<PathRequest, Empty> NODE_UNPUBLISH_VOLUME =
      method("csi.v1.Node/NodeUnpublishVolume", PathRequest.class, Empty.class);
  static final MethodDescriptor<PathRequest, VolumeStats> NODE_GET_VOLUME_STATS =
      method("csi.v1.Node/NodeGetVolumeStats", PathRequest.class, VolumeStats.class);
  static final MethodDescriptor<PathRequest, ExpandResponse> NODE_EXPAND_VOLUME =
      method("csi.v1.Node/NodeExpandVolume", PathRequest.class, ExpandResponse.class);
  static final MethodDescriptor<RunRequest, RunResponse> RUN =
      method("ashlar.Mounter/Run", RunRequest.class, RunResponse.class);

  private Rpc() {}

  private static <Q extends Message, R extends Message> MethodDescriptor<Q, R> method(
      String name, Class<Q> request, Class<R> response) {
    return MethodDescriptor.newBuilder(marshaller(request), marshaller(response))
        .setType(MethodDescriptor.MethodType.UNARY)
        .setFullMethodName(name)
        .build();
  }

  private static <T extends Message> MethodDescriptor.Marshaller<T> marshaller(Class<T> type) {
    try {
      return ProtoUtils.marshaller(type.cast(type.getMethod("getDefaultInstance").invoke(null)));
    } catch (ReflectiveOperationException e) {
      throw new LinkageError(type + " is not a generated message", e);
    }
  }
}
