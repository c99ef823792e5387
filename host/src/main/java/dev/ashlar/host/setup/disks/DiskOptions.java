package dev.ashlar.host.setup.disks;

import dev.ashlar.chunkserver.config.ChunkServerConfig.DiskDir;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.config.Setting;
import dev.ashlar.host.config.DiskSyntax;
import dev.ashlar.host.setup.machine.Host;
import dev.ashlar.protocol.SafeText;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.apache.commons.cli.Option;

/** Reads the disks that a set-up command is given. */
public final class DiskOptions {
  public static final Option SSD =
      CommandOptions.repeated(
          "ssd",
          "DISK",
          "an SSD, as a blank device or a directory: it stores journals and the policies that end in @ssd");

  private DiskOptions() {}

  /** The disks in {@code texts}, and then those of --ssd, which are appended to the list. */
  public static List<DiskDir> withSsds(Host host, Invocation in, String where, List<String> texts)
      throws UsageException, IOException {
    List<DiskDir> disks = new ArrayList<>(disks(host, in, where, texts));
    texts.addAll(in.has("ssd") ? List.of(in.line().getOptionValues("ssd")) : List.of());
    disks(host, in, "--ssd", texts).stream()
        .skip(disks.size())
        .forEachOrdered(disk -> disks.add(disk.withSsd(true)));
    return disks;
  }

  /** Parses disks, and refuses two names for one device. */
  public static List<DiskDir> disks(Host host, Invocation in, String where, List<String> texts)
      throws UsageException, IOException {
    List<DiskDir> disks =
        new DiskSyntax(in.terminal()::variable)
            .disks(texts.stream().map(text -> Setting.flag(where, text)).toList());
    Set<Object> seen = new HashSet<>();
    for (DiskDir disk : disks) {
      Path path = disk.path();
      if (SafeText.hasControls(path.toString())) {
        throw new UsageException(where + ": the path of a disk must not hold control characters");
      }
      if (Files.exists(path)
          && !seen.add(
              host.machine.isBlockDevice(path) ? host.machine.deviceId(path) : path.toRealPath())) {
        throw new UsageException(where + ": " + path + " is named twice");
      }
    }
    return disks;
  }
}
