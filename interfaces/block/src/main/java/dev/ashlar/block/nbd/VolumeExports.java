package dev.ashlar.block.nbd;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.volume.VolumeConnection;
import dev.ashlar.volume.VolumeDiff;
import dev.ashlar.volume.VolumeHost;
import dev.ashlar.volume.VolumeName;
import dev.ashlar.volume.Volumes;
import java.net.SocketAddress;
import java.util.List;

/** Exports every volume and snapshot of a cluster. A standby gateway holds nothing. */
public final class VolumeExports implements Exports {
  private final Volumes volumes;
  private final boolean readOnly;
  private final long memoryBytes;
  private final VolumeHost host;

  public VolumeExports(Volumes volumes, boolean readOnly, long memoryBytes) {
    this(volumes, readOnly, memoryBytes, CacheMode.WRITETHROUGH);
  }

  public VolumeExports(Volumes volumes, boolean readOnly, long memoryBytes, CacheMode cache) {
    this.volumes = volumes;
    this.readOnly = readOnly;
    this.memoryBytes = memoryBytes;
    host = new VolumeHost(volumes, memoryBytes, cache == CacheMode.WRITETHROUGH);
  }

  @Override
  public List<String> names() throws AshlarException {
    return volumes.names().stream().map(VolumeName::toString).toList();
  }

  @Override
  public Description describe(String export) throws AshlarException {
    VolumeName name = parse(export);
    return new Description(volumes.info(name).sizeBytes(), isReadOnly(name));
  }

  @Override
  public Use open(String export, boolean readOnlyClient) throws AshlarException {
    return open(export, readOnlyClient, "a client");
  }

  @Override
  public Use open(String export, boolean readOnlyClient, String client) throws AshlarException {
    VolumeName name = parse(export);
    VolumeConnection connection = host.connect(name, readOnlyClient || isReadOnly(name), client);
    return new Use(
        connection.device(), connection::close, connection.revoked(), connection::beforeChange);
  }

  /** Only snapshots have bitmaps, because a volume may change while a client reads one. */
  @Override
  public List<String> bitmaps(String export) throws AshlarException {
    String prefix = export.substring(0, export.indexOf('@') + 1);
    return prefix.isEmpty()
        ? List.of()
        : names().stream()
            .filter(name -> name.startsWith(prefix))
            .map(name -> name.substring(prefix.length()))
            .toList();
  }

  @Override
  public VolumeDiff changes(String export, String since) throws AshlarException {
    VolumeName name = parse(export);
    return host.diff(new VolumeName(name.volume(), since), name);
  }

  @Override
  public void listening(SocketAddress address) {
    host.listening(address);
  }

  @Override
  public long memoryBytes() {
    return memoryBytes;
  }

  /** Whether a volume has been detached without its final flush since the last call. */
  public boolean takeFlushFailure() {
    return host.takeFlushFailure();
  }

  private static VolumeName parse(String export) throws AshlarException {
    if (export.isEmpty()) {
      throw new AshlarException(
          ErrorCode.NOT_FOUND, "There is no default export; name a volume, as in nbd://HOST/NAME");
    }
    return VolumeName.parse(export);
  }

  private boolean isReadOnly(VolumeName name) {
    return readOnly || name.isSnapshot();
  }
}
