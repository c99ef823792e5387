package dev.ashlar.csi;

import dev.ashlar.csi.v1.VolumeCapability;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** The mount options of a storage class. */
final class MountFlags {
  /** The options that each mount of a file system has by itself, with their bits in mount(2). */
  private static final Map<String, Integer> PER_MOUNT =
      Map.of(
          "ro",
          1,
          "nosuid",
          2,
          "nodev",
          4,
          "noexec",
          8,
          "nosymfollow",
          1 << 8,
          "noatime",
          1 << 10,
          "nodiratime",
          1 << 11,
          "relatime",
          1 << 21,
          "strictatime",
          1 << 24);

  /** The options that {@code ashlar mount} takes. */
  private static final Pattern OF_MOUNT_COMMAND = Pattern.compile("ro|rw|(no)?(suid|dev|exec)");

  private static final String COMMON =
      "ro|rw|defaults|async|_netdev|nofail|nosymfollow|strictatime|(no)?(suid|dev|exec|atime|diratime|relatime|lazytime|discard)";
  private static final String OF_DEVICES =
      COMMON
          + "|sync|dirsync|(no)?iversion|(fs|def|root)?context=.+|noquota|(usr|grp)?quota|(no)?grpid|bsdgroups|sysvgroups|dax=never";

  /** By the type of file system, which is empty for a directory. */
  private static final Map<String, Pattern> KNOWN =
      Map.of(
          "", Pattern.compile(COMMON + "|acl|user_xattr|allow_other|default_permissions"),
          "ext4",
              Pattern.compile(
                  OF_DEVICES
                      + "|(no)?(barrier|delalloc|auto_da_alloc|block_validity|journal_checksum)|barrier=[01]|nombcache|acl|user_xattr"
                      + "|data=(journal|ordered|writeback)|data_err=(ignore|abort)|errors=(continue|remount-ro|panic)"
                      + "|dioread_(no)?lock|noinit_itable|init_itable(=\\d{1,4})?|journal_ioprio=[0-7]"
                      + "|(commit|stripe|resuid|resgid|(min|max)_batch_time|max_dir_size_kb)=\\d{1,6}"),
          "xfs",
              Pattern.compile(
                  OF_DEVICES
                      + "|nouuid|wsync|swalloc|noalign|filestreams|inode(32|64)|(no)?largeio|(u|g|p|prj)quota|[ugp]?qnoenforce"
                      + "|logbufs=[2-8]|logbsize=(16|32|64|128|256)k|allocsize=((4|8|16|32|64|128|256|512)k|(1|2|4|8|16|32|64|128|256|512)m|1g)"));

  /** An option ends at a comma outside of quotes. */
  private static final Pattern OPTION = Pattern.compile("(?:[^,\"]++|\"[^\"]*+\"?)++");

  private MountFlags() {}

  static List<String> of(VolumeCapability capability) {
    return capability.getMount().getMountFlagsList().stream()
        .flatMap(text -> OPTION.matcher(text).results())
        .map(option -> option.group().strip())
        .toList();
  }

  /**
   * @param type empty for a directory
   */
  static void requireKnown(String type, VolumeCapability capability) {
    for (String flag : of(capability)) {
      if (!Objects.requireNonNull(KNOWN.get(type)).matcher(flag).matches()) {
        throw Refusals.invalid(
            "The mount option '"
                + flag
                + "' does not work with "
                + (type.isEmpty() ? "a shared directory" : type)
                + ": remove it from the storage class");
      }
    }
  }

  /** The others either have no effect on a directory, or apply when it is published. */
  static List<String> forMountCommand(VolumeCapability capability) {
    return of(capability).stream().filter(OF_MOUNT_COMMAND.asMatchPredicate()).toList();
  }

  /** Whether a mount is as writable as asked, and has the restrictions that were asked for. */
  static boolean hold(List<String> asked, List<String> present) {
    return asked.contains("ro") == present.contains("ro")
        && Stream.of("nosuid", "nodev", "noexec")
            .filter(asked::contains)
            .allMatch(present::contains);
  }

  static long bits(Stream<String> options) {
    return options
        .mapToLong(option -> PER_MOUNT.getOrDefault(option, 0))
        .reduce(0, (a, b) -> a | b);
  }
}
