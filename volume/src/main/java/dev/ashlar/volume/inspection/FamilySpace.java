package dev.ashlar.volume.inspection;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.StoreFileRow;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.volume.catalog.Catalog;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Divides the stored data of volumes, before encoding, into what each holds alone and what it
 * shares. A <i>family</i> is the volumes that use one store. The unit is the lane, which has the
 * writes of one volume: all of a lane is shared once a second volume builds on it.
 */
public final class FamilySpace {
  /**
   * @param name that of its oldest volume
   * @param volumes how many it has, including removed ones that can still be brought back
   */
  public record Family(String name, int volumes, long sharedBytes) {}

  /** The part of one volume. */
  public record Share(long aloneBytes, Family family) {}

  private FamilySpace() {}

  /**
   * Returns the shares of the live volumes that have relatives, by name. It needs unlimited
   * credentials.
   */
  public static Map<String, Share> read(Catalog catalog) throws AshlarException {
    Map<Long, List<VolumeReply.Volume>> byStore =
        catalog.rows().volumes().stream()
            .collect(Collectors.groupingBy(volume -> volume.row().content().newest().store()));
    byStore.remove(0L);
    Map<String, Share> shares = new HashMap<>();
    if (!byStore.isEmpty()) {
      for (VolumeReply.Store store : catalog.stores()) {
        List<VolumeReply.Volume> members = byStore.getOrDefault(store.row().id(), List.of());
        if (members.size() > 1) {
          shares.putAll(divide(store, members));
        }
      }
    }
    return shares;
  }

  private static Map<String, Share> divide(
      VolumeReply.Store store, List<VolumeReply.Volume> members) {
    Map<Long, Long> alone = new HashMap<>();
    Map<Long, Set<Long>> users = new HashMap<>();
    for (VolumeReply.Volume member : members) {
      alone.put(member.row().id(), member.logBytes());
      for (long lane : member.row().content().lanes()) {
        users.computeIfAbsent(lane, _ -> new HashSet<>()).add(member.row().id());
      }
    }
    long shared = 0;
    for (VolumeReply.StoreFile file : store.files()) {
      StoreFileRow row = file.row();
      if (row.kind() == StoreFileRow.Kind.INDEX) {
        shared += file.dataBytes();
      } else if (row.kind() == StoreFileRow.Kind.LANE) {
        Set<Long> holders = new HashSet<>(users.getOrDefault(row.number(), Set.of()));
        if (alone.containsKey(row.volume())) {
          holders.add(row.volume());
        }
        if (holders.size() == 1) {
          alone.merge(holders.iterator().next(), file.dataBytes(), Long::sum);
        } else {
          shared += file.dataBytes();
        }
      }
    }
    List<VolumeRow> live =
        members.stream()
            .map(VolumeReply.Volume::row)
            .filter(row -> row.state() == VolumeRow.State.LIVE)
            .toList();
    Map<String, Share> shares = new HashMap<>();
    for (VolumeRow row : live) {
      Family family = new Family(live.getFirst().name(), members.size(), shared);
      shares.put(row.name(), new Share(alone.getOrDefault(row.id(), 0L), family));
    }
    return shares;
  }
}
