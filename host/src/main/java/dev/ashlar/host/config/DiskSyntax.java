package dev.ashlar.host.config;

import dev.ashlar.chunkserver.config.ChunkServerConfig.DiskDir;
import dev.ashlar.cli.Sizes;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.config.PathSyntax;
import dev.ashlar.cli.config.Setting;
import dev.ashlar.cli.config.ValueSyntax;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Turns the settings {@code disk} and {@code ssd} into directories and their sizes. */
public record DiskSyntax(Function<String, @Nullable String> environment) {
  private static final int MAX_DISKS = 1024;
  private static final long MIN_CAPACITY = 1 << 20;
  private static final Pattern RANGE = Pattern.compile("\\{(\\d{1,6})\\.{2,3}(\\d{1,6})}");
  private static final Pattern SEVERAL = Pattern.compile("[,;]\\h*[/~]");
  private static final Pattern STRAY_SIZE =
      Pattern.compile("(?i)(^|[\\h:,])\\(?\\d[\\d.]*\\h*[kmgtp]i?b?\\)?$");

  /** Reads items of the form DIR or DIR=SIZE, where DIR may hold ranges such as {1...4}. */
  public List<DiskDir> disks(List<Setting> items) throws UsageException {
    for (int i = 1; i < items.size(); i++) {
      requireSeparate(items.get(i - 1), items.get(i));
    }
    List<DiskDir> disks = new ArrayList<>();
    for (Setting item : items) {
      String text = item.text();
      if (item.source() == Setting.Source.FLAG && SEVERAL.matcher(text).find()) {
        throw item.error("give the flag once for each disk, not '" + text + "'");
      }
      int equals = text.lastIndexOf('=');
      long capacity = equals < 0 ? 0 : capacity(item.part(text.substring(equals + 1)));
      Setting dir =
          new Setting(item.where(), equals < 0 ? text : text.substring(0, equals), item.source());
      add(PathSyntax.isLiteral(dir) ? dir : dir.part(dir.text()), capacity, disks);
    }
    return disks;
  }

  /** Writes a disk as an item of {@link #disks}. */
  public static String item(DiskDir disk) {
    String path = disk.path().toString();
    boolean sized = disk.capacityBytes() > 0 || path.contains("=");
    return sized ? path + "=" + Sizes.exact(disk.capacityBytes()) : path;
  }

  /** Catches a comma that was not meant as a separator. */
  private static void requireSeparate(Setting before, Setting item) throws UsageException {
    if (item.source() != Setting.Source.FILE || !before.where().equals(item.where())) {
      return;
    }
    String both = before.text() + "," + item.text();
    if (both.matches(".*=\\h*\\d+,\\d.*")) {
      throw item.error("the size in '" + both + "' has a comma: write 1.5g or 1500m");
    }
    if (before.text().matches("[/~].*") && !item.text().matches("[/~.].*")) {
      throw item.error(
          "'"
              + both
              + "' is ambiguous: write one disk per line as DIR or DIR=SIZE, or "
              + ValueSyntax.QUOTE_IT);
    }
  }

  private static long capacity(Setting size) throws UsageException {
    long bytes = size.parse(Sizes::parse);
    if (bytes > 0 && bytes < MIN_CAPACITY) {
      throw size.error("a disk of " + bytes + " bytes is too small: give a unit, as in 500g");
    }
    return bytes;
  }

  private void add(Setting dir, long capacity, List<DiskDir> disks) throws UsageException {
    Matcher range = RANGE.matcher(dir.text());
    if (!PathSyntax.isLiteral(dir) && range.find()) {
      int first = Integer.parseInt(range.group(1));
      int last = Integer.parseInt(range.group(2));
      if (first > last) {
        throw dir.error("the range " + range.group() + " runs backwards");
      }
      String format = "%0" + range.group(1).length() + "d";
      for (int n = first; n <= last; n++) {
        add(
            dir.part(RANGE.matcher(dir.text()).replaceFirst(String.format(Locale.ROOT, format, n))),
            capacity,
            disks);
      }
      return;
    }
    if (dir.source() == Setting.Source.FILE && STRAY_SIZE.matcher(dir.text()).find()) {
      throw dir.error(
          "'"
              + dir.text()
              + "' seems to end in a size: write DIR=SIZE, or "
              + ValueSyntax.QUOTE_IT);
    }
    Path path = new PathSyntax(environment).path(dir);
    if (disks.stream().anyMatch(d -> d.path().equals(path))) {
      throw dir.error(path + " is listed twice");
    }
    if (disks.size() == MAX_DISKS) {
      throw dir.error("a server can have at most " + MAX_DISKS + " disks");
    }
    disks.add(new DiskDir(path, capacity));
  }
}
