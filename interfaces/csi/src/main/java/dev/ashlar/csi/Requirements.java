package dev.ashlar.csi;

import dev.ashlar.csi.v1.CapacityRange;
import dev.ashlar.csi.v1.CreateVolumeRequest;
import dev.ashlar.csi.v1.VolumeCapability;
import dev.ashlar.protocol.Policy;
import dev.ashlar.volume.hosting.Attachments;
import io.grpc.Status;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Validates and interprets the parameters, capabilities and capacity of CSI requests. */
final class Requirements {
  static final List<String> FILE_SYSTEMS = List.of("ext4", "xfs");
  static final String UNKNOWN_CONTENT = "no known file system";

  /** Below this, mkfs fails or leaves out the journal. */
  private static final Map<String, Long> MIN_BYTES = Map.of("ext4", 8L << 20, "xfs", 300L << 20);

  /** The parameter, and the key in a volume's context, for how several nodes write a raw device. */
  private static final String MAPPING = "mapping";

  private static final long DEFAULT_BYTES = 1L << 30;
  private static final long MAX_BLOCK_BYTES = 64L << 40;
  private static final long SECTOR_BYTES = 512;

  private Requirements() {}

  /** Refuses unknown parameters, except for those that the sidecars add. */
  static void requireOnly(Map<String, String> parameters, String... known) {
    for (String name : parameters.keySet()) {
      if (!List.of(known).contains(name) && !name.startsWith("csi.storage.k8s.io/")) {
        throw Refusals.invalid(
            "The parameter '" + name + "' is unknown; the known ones are " + List.of(known));
      }
    }
  }

  /** Empty for the default. */
  static String policy(Map<String, String> parameters) {
    requireOnly(parameters, "kind", "policy", MAPPING);
    String text = parameters.getOrDefault("policy", "");
    try {
      return text.isEmpty() ? "" : Policy.parse(text).toString();
    } catch (IllegalArgumentException e) {
      throw Status.INVALID_ARGUMENT
          .withDescription(e.getMessage())
          .withCause(e)
          .asRuntimeException();
    }
  }

  static Id.Kind kind(CreateVolumeRequest request, @Nullable Id source) {
    String named = request.getParametersOrDefault("kind", "");
    boolean shared =
        request.getVolumeCapabilitiesList().stream()
            .anyMatch(each -> each.hasMount() && access(each) != Attachments.Access.EXCLUSIVE);

    Id.Kind kind =
        !named.isEmpty()
            ? Id.Kind.parse(named)
                .orElseThrow(() ->
                    Refusals.invalid("The kind must be block or directory, not '" + named + "'"))
            : source != null ? source.kind() : shared ? Id.Kind.DIRECTORY : Id.Kind.BLOCK;
    if (source != null && source.kind() != kind) {
      throw Refusals.invalid("A " + kind + " volume cannot be made from " + source);
    }
    request.getVolumeCapabilitiesList().forEach(each -> require(kind, each));
    return kind;
  }

  static void requireComplete(List<VolumeCapability> capabilities) {
    if (capabilities.isEmpty()
        || capabilities.stream()
            .anyMatch(each ->
                !(each.hasBlock() || each.hasMount())
                    || each.getAccessMode().getModeValue() == 0)) {
      throw Refusals.invalid(
          "The request lacks a capability with an access type and an access mode");
    }
  }

  static void require(Id.Kind kind, VolumeCapability capability) {
    Optional<String> objection = objection(kind, capability);
    if (objection.isPresent()) {
      throw Refusals.invalid(objection.get());
    }
  }

  /** A directory ignores the type of file system, which the sidecars may set for all volumes. */
  static Optional<String> objection(Id.Kind kind, VolumeCapability capability) {
    String type = capability.getMount().getFsType();
    if (kind == Id.Kind.DIRECTORY) {
      return capability.hasBlock()
          ? Optional.of(
              "A shared directory is no block device: use the volume mode Filesystem, or ReadWriteOnce")
          : Optional.empty();
    }
    if (capability.hasMount() && access(capability) == Attachments.Access.WRITE) {
      return Optional.of(
          "A file system on a block volume has one writer: use ReadWriteOnce, the volume mode Block, or the kind directory");
    }

    return type.isEmpty() || FILE_SYSTEMS.contains(type)
        ? Optional.empty()
        : Optional.of("The file system must be one of " + FILE_SYSTEMS + ", not '" + type + "'");
  }

  /** The type with which an empty volume is formatted. */
  static String fileSystem(VolumeCapability capability) {
    String asked = capability.getMount().getFsType();
    return asked.isEmpty() ? FILE_SYSTEMS.getFirst() : asked;
  }

  static boolean accepts(VolumeCapability capability, String type) {
    String asked = capability.getMount().getFsType();
    return asked.isEmpty() ? FILE_SYSTEMS.contains(type) : asked.equals(type);
  }

  static Attachments.Access access(VolumeCapability capability) {
    return switch (capability.getAccessMode().getMode()) {
      case MULTI_NODE_READER_ONLY -> Attachments.Access.READ;
      case MULTI_NODE_SINGLE_WRITER, MULTI_NODE_MULTI_WRITER -> Attachments.Access.WRITE;
      default -> Attachments.Access.EXCLUSIVE;
    };
  }

  static Attachments.Access access(VolumeCapability capability, Map<String, String> context) {
    Attachments.Access access = access(capability);
    return access == Attachments.Access.WRITE && !context(context).isEmpty()
        ? Attachments.Access.MOVABLE
        : access;
  }

  /** The parameters that Kubernetes must pass to the later calls for a volume. */
  static Map<String, String> context(Map<String, String> parameters) {
    String mapping = parameters.getOrDefault(MAPPING, "shared");
    return switch (mapping) {
      case "shared" -> Map.of();
      case "movable" -> Map.of(MAPPING, mapping);
      default ->
          throw Refusals.invalid("The mapping must be movable or shared, not '" + mapping + "'");
    };
  }

  /** SINGLE_NODE_WRITER has several, because that is how older kubelets ask for ReadWriteOnce. */
  static boolean hasOneTarget(VolumeCapability capability) {
    return switch (capability.getAccessMode().getMode()) {
      case SINGLE_NODE_READER_ONLY, SINGLE_NODE_SINGLE_WRITER -> true;
      default -> false;
    };
  }

  static boolean isReadOnly(VolumeCapability capability) {
    return switch (capability.getAccessMode().getMode()) {
      case SINGLE_NODE_READER_ONLY, MULTI_NODE_READER_ONLY -> true;
      default -> false;
    };
  }

  /** The size to give a new volume, which is at least what its file system needs. */
  static long bytes(Id.Kind kind, CreateVolumeRequest request, long floor) {
    long bytes = bytes(kind, request.getCapacityRange(), floor);
    for (VolumeCapability each : request.getVolumeCapabilitiesList()) {
      if (kind == Id.Kind.BLOCK && each.hasMount()) {
        bytes = Math.max(bytes, MIN_BYTES.getOrDefault(fileSystem(each), 0L));
      }
    }
    return bytes(kind, request.getCapacityRange(), bytes);
  }

  /**
   * The size to give a volume.
   *
   * @param floor the size of its source or its present size; 0 for none
   */
  static long bytes(Id.Kind kind, CapacityRange range, long floor) {
    long required = range.getRequiredBytes();
    long limit = range.getLimitBytes() == 0 ? Long.MAX_VALUE : range.getLimitBytes();
    if (required < 0 || limit < required) {
      throw Refusals.invalid("The capacity range from " + required + " to " + limit + " is empty");
    }
    long unit = kind == Id.Kind.BLOCK ? SECTOR_BYTES : 1;
    long max = kind == Id.Kind.BLOCK ? Math.min(limit, MAX_BLOCK_BYTES) : limit;
    long wanted =
        required == 0 && floor == 0
            ? Math.min(DEFAULT_BYTES, max / unit * unit)
            : Math.max(required, floor);
    if (wanted == 0 || Math.ceilDiv(wanted, unit) > max / unit) {
      throw Refusals.of(
          Status.OUT_OF_RANGE,
          "The volume needs "
              + wanted
              + " bytes in units of "
              + unit
              + ", but can have only "
              + max);
    }
    return Math.ceilDiv(wanted, unit) * unit;
  }
}
