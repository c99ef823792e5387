package dev.ashlar.csi;

import dev.ashlar.csi.v1.ControllerPublishRequest;
import dev.ashlar.csi.v1.ControllerPublishResponse;
import dev.ashlar.csi.v1.ControllerUnpublishRequest;
import dev.ashlar.csi.v1.Empty;
import io.grpc.Status;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/** The CSI calls that attach a block volume to one node at a time. Directories need none. */
record AttachmentService(Cluster cluster) {
  /** The key in the publish context that names the node. */
  static final String NODE = "node";

  void register(RpcServer server) {
    server.add(Rpc.CONTROLLER_PUBLISH_VOLUME, ControllerPublishRequest::getVolumeId, this::attach);
    server.add(
        Rpc.CONTROLLER_UNPUBLISH_VOLUME, ControllerUnpublishRequest::getVolumeId, this::detach);
  }

  private ControllerPublishResponse attach(ControllerPublishRequest request) throws IOException {
    String node = Refusals.required("the node", request.getNodeId());
    Requirements.requireComplete(List.of(request.getVolumeCapability()));
    Id id = cluster.existing(request.getVolumeId());
    Requirements.require(id.kind(), request.getVolumeCapability());
    String holder = cluster.attachments().get(id.toString()).orElse(node);
    if (holder.equals(node) && cluster.nodes().get(Id.key(node)).isEmpty()) {
      throw Refusals.of(Status.NOT_FOUND, "The driver has never run on the node " + node);
    }
    if (id.kind() == Id.Kind.BLOCK && holder.equals(node)) {
      holder = cluster.attachments().putIfAbsent(id.toString(), node);
    }
    if (!holder.equals(node)) {
      throw Refusals.of(Status.FAILED_PRECONDITION, id + " is attached to the node " + holder);
    }
    return ControllerPublishResponse.newBuilder().putPublishContext(NODE, node).build();
  }

  /** Always fences the node, because a partitioned node looks like one that has detached. */
  private Empty detach(ControllerUnpublishRequest request) throws IOException {
    Id id = Id.ofVolume(request.getVolumeId()).orElse(null);
    Optional<String> holder =
        id == null ? Optional.empty() : cluster.attachments().get(id.toString());
    String node = request.getNodeId();
    if (id != null && holder.filter(name -> node.isEmpty() || name.equals(node)).isPresent()) {
      if (cluster.blocks().size(id).isPresent()) {
        cluster.blocks().volumes().detachByForce(id.volumeName());
      }
      // Fencing takes seconds, in which another controller may have moved the volume.
      if (cluster.attachments().get(id.toString()).equals(holder)) {
        cluster.attachments().remove(id.toString());
      }
    }
    return Empty.getDefaultInstance();
  }
}
