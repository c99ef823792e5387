package dev.ashlar.protocol.internal.volume;

import dev.ashlar.protocol.internal.text.ShellWords;

/** The texts of the refusals that both the masters and the clients give. */
public final class VolumeRefusals {
  private VolumeRefusals() {}

  /**
   * @param mapped whether the user is a block device of its host
   */
  public static String inUse(String volume, String user, boolean mapped) {
    return "Volume "
        + volume
        + " is attached by "
        + user
        + ". "
        + (mapped
            ? "Unmount it or stop its guest, and run "
                + ShellWords.command("ashlar volume unmap %s", volume)
                + " on that host"
            : "Stop or disconnect its clients first")
        + ". If that process has died, wait 15 s. As a last resort, "
        + ShellWords.command("ashlar volume detach --force %s", volume)
        + " takes the disk from a running client";
  }

  public static String hasSnapshots(String volume, String first) {
    return "Volume "
        + volume
        + " has snapshots; remove them first, starting with "
        + ShellWords.command("ashlar volume rm %s", volume + "@" + first)
        + ", or add --with-snapshots";
  }

  /**
   * @param path has, or is, a file of a store
   */
  public static String storePolicy(String path, String policy) {
    return path
        + " holds the data that volumes share with their snapshots and clones, which has the strongest policy of these volumes; run "
        + ShellWords.command("ashlar policy set /.volumes/NAME %s", policy)
        + " for each volume";
  }
}
