package dev.ashlar.csi;

import dev.ashlar.csi.v1.ControllerPublishRequest;
import dev.ashlar.csi.v1.ControllerPublishResponse;
import dev.ashlar.csi.v1.ControllerUnpublishRequest;
import dev.ashlar.csi.v1.Empty;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.volume.hosting.Attachments;
import io.grpc.Status;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** The CSI calls that attach a block volume to nodes. Directories need none. */
record AttachmentService(Cluster cluster) {
  /** How long a node that has unstaged a volume during an outage gets to write its cache. */
  private static final Duration RELEASE_WAIT = Duration.ofSeconds(30);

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
    if (cluster.nodes().get(Id.key(node)).isEmpty()) {
      throw Refusals.of(Status.NOT_FOUND, "The driver has never run on the node " + node);
    }
    if (id.kind() == Id.Kind.BLOCK) {
      Attachments.Access access =
          Requirements.access(request.getVolumeCapability(), request.getVolumeContextMap());
      Attachments.Attachment found = cluster.attachments(id).attach(node, access);
      if (!found.node().equals(node)) {
        throw id.attachedTo(found.node());
      }
      if (found.access() != access) {
        throw Refusals.of(
            Status.ALREADY_EXISTS,
            id + " is attached to the node " + node + " with another access mode");
      }
    }
    return ControllerPublishResponse.newBuilder().putPublishContext(NODE, node).build();
  }

  private Empty detach(ControllerUnpublishRequest request)
      throws IOException, InterruptedException {
    Id id =
        Id.ofVolume(request.getVolumeId())
            .filter(found -> found.kind() == Id.Kind.BLOCK)
            .orElse(null);
    if (id != null && request.getNodeId().isEmpty()) {
      cluster.attachments(id).detachAll();
    } else if (id != null) {
      Optional<Attachments.Attachment> found = cluster.attachments(id).of(request.getNodeId());
      if (found.isPresent()) {
        if (found.get().access() == Attachments.Access.EXCLUSIVE) {
          var _ = Deadline.await(RELEASE_WAIT, () -> !cluster.blocks().hasWriter(id));
        }
        cluster.attachments(id).detach(found.get());
      }
    }
    return Empty.getDefaultInstance();
  }
}
