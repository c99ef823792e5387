package dev.ashlar.csi;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.csi.v1.CapacityRange;
import dev.ashlar.csi.v1.ContentSource;
import dev.ashlar.csi.v1.ControllerExpandRequest;
import dev.ashlar.csi.v1.ControllerPublishRequest;
import dev.ashlar.csi.v1.ControllerUnpublishRequest;
import dev.ashlar.csi.v1.CreateSnapshotRequest;
import dev.ashlar.csi.v1.CreateVolumeRequest;
import dev.ashlar.csi.v1.DeleteRequest;
import dev.ashlar.csi.v1.Empty;
import dev.ashlar.csi.v1.Volume;
import dev.ashlar.csi.v1.VolumeCapability;
import dev.ashlar.testing.JavaProcess;
import dev.ashlar.testing.ProcessCluster;
import io.grpc.CallOptions;
import io.grpc.ManagedChannel;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ClientCalls;
import java.io.BufferedReader;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.function.Executable;

/** Runs the CSI plugin in its own process, and calls it as a container orchestrator would. */
final class Driver implements AutoCloseable {
  static final long MIB = 1 << 20;
  static final VolumeCapability RAW =
      mode(VolumeCapability.Mode.SINGLE_NODE_WRITER).setBlock(Empty.getDefaultInstance()).build();
  static final VolumeCapability SHARED = mount("", VolumeCapability.Mode.MULTI_NODE_MULTI_WRITER);

  private final Map<String, Map<String, String>> contexts = new ConcurrentHashMap<>();
  private final ProcessBuilder builder;
  private final Path socket;
  private final ManagedChannel channel;
  private Process process;

  /** Starts the plugin with {@code dir} as its home, to simulate a separate host. */
  Driver(ProcessCluster cluster, Path dir, String... options) throws IOException {
    socket = Files.createDirectories(dir).resolve("csi.sock");
    List<String> command =
        JavaProcess.command(
            Main.class.getName(),
            "-XX:TieredStopAtLevel=1",
            "-Dashlar.program=" + cluster.program());
    command.addAll(List.of("csi", "--cluster=" + cluster.address(), "--endpoint=" + endpoint()));
    command.addAll(List.of(options));
    builder = new ProcessBuilder(command).redirectErrorStream(true);
    builder.environment().put("ASHLAR_MAPPINGS", dir.resolve("m").toString());
    builder.environment().put("HOME", dir.toString());
    channel = RpcServer.connect(socket);
    start();
  }

  String endpoint() {
    return "unix://" + socket;
  }

  private void start() throws IOException {
    process = builder.start();
    BufferedReader log = process.inputReader(UTF_8);
    for (String line = ""; !line.contains("Serving at"); line = log.readLine()) {
      System.err.println(line);
      assertTrue(process.isAlive(), line);
    }
    Thread.startVirtualThread(() -> log.lines().forEach(System.err::println));
    channel.enterIdle();
  }

  void killAndRestart() throws IOException {
    process.toHandle().destroyForcibly();
    process.onExit().join();
    start();
  }

  private static VolumeCapability.Builder mode(VolumeCapability.Mode mode) {
    return VolumeCapability.newBuilder()
        .setAccessMode(VolumeCapability.AccessMode.newBuilder().setMode(mode));
  }

  static VolumeCapability with(VolumeCapability base, VolumeCapability.Mode mode, String... flags) {
    VolumeCapability.Builder changed = base.toBuilder().mergeFrom(mode(mode).build());
    if (flags.length > 0) {
      changed.getMountBuilder().addAllMountFlags(List.of(flags));
    }
    return changed.build();
  }

  private static VolumeCapability mount(String type, VolumeCapability.Mode mode) {
    return mode(mode).setMount(VolumeCapability.Mount.newBuilder().setFsType(type)).build();
  }

  /** Returns the capability for "raw", "shared", or a file system type such as "ext4". */
  static VolumeCapability capability(String name) {
    return switch (name) {
      case "raw" -> RAW;
      case "shared" -> SHARED;
      default -> mount(name, VolumeCapability.Mode.SINGLE_NODE_WRITER);
    };
  }

  <Q, R> R once(MethodDescriptor<Q, R> method, Q request) {
    return ClientCalls.blockingUnaryCall(
        channel,
        method,
        CallOptions.DEFAULT.withWaitForReady().withDeadlineAfter(Duration.ofMinutes(2)),
        request);
  }

  /** Sends the request twice, since every call must be idempotent. */
  <Q, R> R call(MethodDescriptor<Q, R> method, Q request) {
    R response = once(method, request);
    assertEquals(response, once(method, request));
    return response;
  }

  static void fails(Status.Code code, Executable call) {
    StatusRuntimeException failure = assertThrows(StatusRuntimeException.class, call);
    assertEquals(code, failure.getStatus().getCode(), failure.getMessage());
  }

  /** The source is empty, or the id of a volume or a snapshot. */
  static CreateVolumeRequest.Builder request(
      String name, VolumeCapability capability, long bytes, String source) {
    ContentSource.Ref ref = ContentSource.Ref.newBuilder().setId(source).build();
    CreateVolumeRequest.Builder request =
        CreateVolumeRequest.newBuilder()
            .setName(name)
            .addVolumeCapabilities(capability)
            .setCapacityRange(CapacityRange.newBuilder().setRequiredBytes(bytes));
    return source.isEmpty()
        ? request
        : request.setVolumeContentSource(
            source.contains("@")
                ? ContentSource.newBuilder().setSnapshot(ref)
                : ContentSource.newBuilder().setVolume(ref));
  }

  String create(String name, VolumeCapability capability, long bytes, String source) {
    return create(request(name, capability, bytes, source));
  }

  String create(CreateVolumeRequest.Builder request) {
    Volume volume = call(Rpc.CREATE_VOLUME, request.build()).getVolume();
    assertEquals(request.getCapacityRange().getRequiredBytes(), volume.getCapacityBytes());
    contexts.put(volume.getVolumeId(), volume.getVolumeContextMap());
    return volume.getVolumeId();
  }

  String snapshot(String volume, String name) {
    return call(
            Rpc.CREATE_SNAPSHOT,
            CreateSnapshotRequest.newBuilder().setSourceVolumeId(volume).setName(name).build())
        .getSnapshot()
        .getSnapshotId();
  }

  void delete(String id) {
    call(
        id.contains("@") ? Rpc.DELETE_SNAPSHOT : Rpc.DELETE_VOLUME,
        DeleteRequest.newBuilder().setId(id).build());
  }

  long expand(String id, long bytes) {
    return call(
            Rpc.CONTROLLER_EXPAND_VOLUME,
            ControllerExpandRequest.newBuilder()
                .setVolumeId(id)
                .setCapacityRange(CapacityRange.newBuilder().setRequiredBytes(bytes))
                .build())
        .getCapacityBytes();
  }

  Map<String, String> attach(String id, String node, VolumeCapability capability) {
    return call(
            Rpc.CONTROLLER_PUBLISH_VOLUME,
            ControllerPublishRequest.newBuilder()
                .putAllVolumeContext(contexts.getOrDefault(id, Map.of()))
                .setVolumeId(id)
                .setNodeId(node)
                .setVolumeCapability(capability)
                .build())
        .getPublishContextMap();
  }

  void detach(String id, String node) {
    call(
        Rpc.CONTROLLER_UNPUBLISH_VOLUME,
        ControllerUnpublishRequest.newBuilder().setVolumeId(id).setNodeId(node).build());
  }

  @Override
  public void close() {
    channel.shutdownNow();
    process.toHandle().destroy();
    assertEquals(0, process.onExit().orTimeout(1, TimeUnit.MINUTES).join().exitValue());
  }
}
