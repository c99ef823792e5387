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
      method(
          "csi.v1.Identity/GetPluginInfo",
          Empty.getDefaultInstance(),
          PluginInfo.getDefaultInstance());
  static final MethodDescriptor<Empty, Capabilities> GET_PLUGIN_CAPABILITIES =
      method(
          "csi.v1.Identity/GetPluginCapabilities",
          Empty.getDefaultInstance(),
          Capabilities.getDefaultInstance());
  static final MethodDescriptor<Empty, ProbeResponse> PROBE =
      method(
          "csi.v1.Identity/Probe", Empty.getDefaultInstance(), ProbeResponse.getDefaultInstance());
  static final MethodDescriptor<Empty, Capabilities> CONTROLLER_GET_CAPABILITIES =
      method(
          "csi.v1.Controller/ControllerGetCapabilities",
          Empty.getDefaultInstance(),
          Capabilities.getDefaultInstance());
  static final MethodDescriptor<CreateVolumeRequest, VolumeResponse> CREATE_VOLUME =
      method(
          "csi.v1.Controller/CreateVolume",
          CreateVolumeRequest.getDefaultInstance(),
          VolumeResponse.getDefaultInstance());
  static final MethodDescriptor<DeleteRequest, Empty> DELETE_VOLUME =
      method(
          "csi.v1.Controller/DeleteVolume",
          DeleteRequest.getDefaultInstance(),
          Empty.getDefaultInstance());
  static final MethodDescriptor<ControllerPublishRequest, ControllerPublishResponse>
      CONTROLLER_PUBLISH_VOLUME =
          method(
              "csi.v1.Controller/ControllerPublishVolume",
              ControllerPublishRequest.getDefaultInstance(),
              ControllerPublishResponse.getDefaultInstance());
  static final MethodDescriptor<ControllerUnpublishRequest, Empty> CONTROLLER_UNPUBLISH_VOLUME =
      method(
          "csi.v1.Controller/ControllerUnpublishVolume",
          ControllerUnpublishRequest.getDefaultInstance(),
          Empty.getDefaultInstance());
  static final MethodDescriptor<ValidateRequest, ValidateResponse> VALIDATE_VOLUME_CAPABILITIES =
      method(
          "csi.v1.Controller/ValidateVolumeCapabilities",
          ValidateRequest.getDefaultInstance(),
          ValidateResponse.getDefaultInstance());
  static final MethodDescriptor<ListRequest, VolumePage> LIST_VOLUMES =
      method(
          "csi.v1.Controller/ListVolumes",
          ListRequest.getDefaultInstance(),
          VolumePage.getDefaultInstance());
  static final MethodDescriptor<CapacityRequest, CapacityResponse> GET_CAPACITY =
      method(
          "csi.v1.Controller/GetCapacity",
          CapacityRequest.getDefaultInstance(),
          CapacityResponse.getDefaultInstance());
  static final MethodDescriptor<ControllerExpandRequest, ExpandResponse> CONTROLLER_EXPAND_VOLUME =
      method(
          "csi.v1.Controller/ControllerExpandVolume",
          ControllerExpandRequest.getDefaultInstance(),
          ExpandResponse.getDefaultInstance());
  static final MethodDescriptor<CreateSnapshotRequest, SnapshotResponse> CREATE_SNAPSHOT =
      method(
          "csi.v1.Controller/CreateSnapshot",
          CreateSnapshotRequest.getDefaultInstance(),
          SnapshotResponse.getDefaultInstance());
  static final MethodDescriptor<DeleteRequest, Empty> DELETE_SNAPSHOT =
      method(
          "csi.v1.Controller/DeleteSnapshot",
          DeleteRequest.getDefaultInstance(),
          Empty.getDefaultInstance());
  static final MethodDescriptor<ListRequest, SnapshotPage> LIST_SNAPSHOTS =
      method(
          "csi.v1.Controller/ListSnapshots",
          ListRequest.getDefaultInstance(),
          SnapshotPage.getDefaultInstance());
  static final MethodDescriptor<Empty, Capabilities> NODE_GET_CAPABILITIES =
      method(
          "csi.v1.Node/NodeGetCapabilities",
          Empty.getDefaultInstance(),
          Capabilities.getDefaultInstance());
  static final MethodDescriptor<Empty, NodeInfo> NODE_GET_INFO =
      method("csi.v1.Node/NodeGetInfo", Empty.getDefaultInstance(), NodeInfo.getDefaultInstance());
  static final MethodDescriptor<StageRequest, Empty> NODE_STAGE_VOLUME =
      method(
          "csi.v1.Node/NodeStageVolume",
          StageRequest.getDefaultInstance(),
          Empty.getDefaultInstance());
  static final MethodDescriptor<PathRequest, Empty> NODE_UNSTAGE_VOLUME =
      method(
          "csi.v1.Node/NodeUnstageVolume",
          PathRequest.getDefaultInstance(),
          Empty.getDefaultInstance());
  static final MethodDescriptor<PublishRequest, Empty> NODE_PUBLISH_VOLUME =
      method(
          "csi.v1.Node/NodePublishVolume",
          PublishRequest.getDefaultInstance(),
          Empty.getDefaultInstance());
  static final MethodDescriptor<PathRequest, Empty> NODE_UNPUBLISH_VOLUME =
      method(
          "csi.v1.Node/NodeUnpublishVolume",
          PathRequest.getDefaultInstance(),
          Empty.getDefaultInstance());
  static final MethodDescriptor<PathRequest, VolumeStats> NODE_GET_VOLUME_STATS =
      method(
          "csi.v1.Node/NodeGetVolumeStats",
          PathRequest.getDefaultInstance(),
          VolumeStats.getDefaultInstance());
  static final MethodDescriptor<PathRequest, ExpandResponse> NODE_EXPAND_VOLUME =
      method(
          "csi.v1.Node/NodeExpandVolume",
          PathRequest.getDefaultInstance(),
          ExpandResponse.getDefaultInstance());
  static final MethodDescriptor<RunRequest, RunResponse> RUN =
      method(
          "ashlar.Mounter/Run", RunRequest.getDefaultInstance(), RunResponse.getDefaultInstance());

  private Rpc() {}

  private static <Q extends Message, R extends Message> MethodDescriptor<Q, R> method(
      String name, Q request, R response) {
    return MethodDescriptor.newBuilder(
            ProtoUtils.marshaller(request), ProtoUtils.marshaller(response))
        .setType(MethodDescriptor.MethodType.UNARY)
        .setFullMethodName(name)
        .build();
  }
}
