package dev.ashlar.volume.keeper;

import dev.ashlar.protocol.internal.errors.Invariant;
import dev.ashlar.volume.files.StoreName;
import dev.ashlar.volume.log.Epoch;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.function.IntPredicate;

/**
 * Checks, directly against the bases of the logs, that the garbage of a store is unused. It repeats
 * the essence of {@link StoreReferences} without its special cases, so that a bug there frees
 * nothing.
 *
 * @param users the logs that build on data of the store
 * @param links the names of the store's files
 * @param isLiveLane whether a lane has live blocks
 */
record GarbageCheck(List<User> users, List<StoreName> links, IntPredicate isLiveLane) {
  /** A log of a volume or of one of its snapshots, and its base. */
  record User(String log, String volume, Epoch epoch) {}

  /**
   * @param announced the epochs that writers have been told to take
   */
  void requireUnused(Set<Epoch> epochs, Set<Epoch> announced) {
    for (User user : users) {
      Invariant.check(
          !epochs.contains(user.epoch),
          () ->
              "The epoch %s counts as garbage, but %s builds on it"
                  .formatted(user.epoch, user.log));
    }
    Invariant.check(
        Collections.disjoint(epochs, announced),
        () ->
            "The epochs %s count as garbage, but writers are about to take %s"
                .formatted(epochs, announced));
  }

  void requireUnused(Set<StoreName> files) {
    for (StoreName file : files) {
      if (hasContent(file)) {
        for (User user : users) {
          Invariant.check(
              !user.volume.equals(file.volume()),
              () -> "%s counts as garbage, but %s reads it".formatted(file, user.log));
        }
        Invariant.check(
            users.isEmpty() || file.kind() == StoreName.Kind.INDEX || hasOtherLink(file, files),
            () -> file + " counts as garbage, but is the last link to live blocks");
      }
    }
  }

  private boolean hasContent(StoreName file) {
    return file.kind() == StoreName.Kind.INDEX
        || (file.kind() == StoreName.Kind.DATA && isLiveLane.test((int) file.number()));
  }

  private boolean hasOtherLink(StoreName file, Set<StoreName> removed) {
    return links.stream()
        .anyMatch(link ->
            link.kind() == file.kind()
                && link.number() == file.number()
                && !removed.contains(link));
  }
}
