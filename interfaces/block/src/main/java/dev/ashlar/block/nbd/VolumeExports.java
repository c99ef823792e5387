package dev.ashlar.block.nbd;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.hosting.Client;
import dev.ashlar.volume.hosting.VolumeConnection;
import dev.ashlar.volume.hosting.VolumeHost;
import dev.ashlar.volume.inspection.VolumeDiff;
import dev.ashlar.volume.lifecycle.VolumeService;
import java.net.SocketAddress;
import java.util.List;

/** Exports every volume and snapshot of a cluster. A standby gateway holds nothing. */
public final class VolumeExports implements Exports {
  private final VolumeService volumes;
  private final boolean readOnly;
  private final long memoryBytes;
  private final VolumeHost host;

  public VolumeExports(VolumeService volumes, boolean readOnly, long memoryBytes) {
    this(volumes, readOnly, memoryBytes, CacheMode.WRITETHROUGH);
  }

  public VolumeExports(VolumeService volumes, boolean readOnly, long memoryBytes, CacheMode cache) {
    this.volumes = volumes;
    this.readOnly = readOnly;
    this.memoryBytes = memoryBytes;
    host = new VolumeHost(volumes, memoryBytes, cache == CacheMode.WRITETHROUGH);
  }

  @Override
  public List<String> names() throws AshlarException {
    return volumes.names().stream().map(VolumeRef::toString).toList();
  }

  @Override
  public Description describe(String export) throws AshlarException {
    VolumeRef name = parse(export);
    return new Description(volumes.info(name).sizeBytes(), isReadOnly(name));
  }

  @Override
  public Use open(String export, boolean readOnlyClient, Client client) throws AshlarException {
    VolumeRef name = parse(export);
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
    VolumeRef name = parse(export);
    return host.diff(new VolumeRef(name.volume(), since), name);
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

  private static VolumeRef parse(String export) throws AshlarException {
    if (export.isEmpty()) {
      throw new AshlarException(
          ErrorCode.NOT_FOUND, "There is no default export; name a volume, as in nbd://HOST/NAME");
    }
    return VolumeRef.parse(export);
  }

  private boolean isReadOnly(VolumeRef name) {
    return readOnly || name.isSnapshot();
  }
}
