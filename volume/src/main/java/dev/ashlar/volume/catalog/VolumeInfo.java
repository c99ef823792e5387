package dev.ashlar.volume.catalog;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A volume or snapshot as of its last commit.
 *
 * @param usedBytes allocated blocks
 * @param storedBytes the log before encoding: data, map and garbage, including shared parts
 * @param modified ISO 8601 time of the last commit; for a snapshot, of its creation
 * @param origin the snapshot that this volume was cloned from
 * @param servedBy the process that has it attached for writing
 * @param clients the connections to all gateways
 * @param damage set if the end of the log is lost; the sizes then are older, or 0 if unknown
 * @param manager the program that the volume is assigned to
 */
public record VolumeInfo(
    String name,
    long sizeBytes,
    long usedBytes,
    long storedBytes,
    String policy,
    String modified,
    @Nullable String origin,
    @Nullable String servedBy,
    List<Snapshot> snapshots,
    List<Client> clients,
    @Nullable String damage,
    @Nullable String manager,
    boolean sharedWriting,
    List<Fence> fenced) {
  /**
   * A client that must not write.
   *
   * @param since ISO 8601
   */
  public record Fence(String client, String since) {}

  /**
   * A connection to a gateway. A gateway with read-only credentials cannot store details, so it is
   * listed once, without an address or a time.
   *
   * @param connected ISO 8601
   */
  public record Client(
      @Nullable String address, String gateway, boolean readOnly, @Nullable String connected) {}

  /**
   * @param name without the name of the volume
   * @param created ISO 8601
   * @param freesBytes what removing it would free, before encoding; null if unknown
   */
  public record Snapshot(String name, String created, @Nullable Long freesBytes) {}
}
