package dev.ashlar.csi;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.volume.catalog.VolumeRef;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.util.HexFormat;
import java.util.Locale;
import java.util.Optional;
import java.util.UUID;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * The id of a volume, {@code KIND:NAME}, or that of a snapshot, {@code KIND:NAME@SNAPSHOT}.
 *
 * @param snapshot empty for a volume
 */
record Id(Kind kind, String name, String snapshot) {
  private static final Pattern PLAIN = Pattern.compile("[a-zA-Z0-9][\\w.-]{0,47}");
  private static final Pattern SUFFIX = Pattern.compile("-\\p{XDigit}{8}$");

  enum Kind {
    BLOCK,
    DIRECTORY;

    @Override
    public String toString() {
      return name().toLowerCase(Locale.ROOT);
    }

    static Optional<Kind> parse(String text) {
      return Stream.of(values()).filter(kind -> kind.toString().equals(text)).findFirst();
    }
  }

  static Optional<Id> parse(String text) {
    String[] parts = text.split(":", 2);
    String[] names = parts[parts.length - 1].split("@", 2);
    return Kind.parse(parts[0])
        .filter(_ -> parts.length == 2 && Stream.of(names).allMatch(SnapshotNames::isValid))
        .map(kind -> new Id(kind, names[0], names.length == 1 ? "" : names[1]));
  }

  /** Empty if no volume can have this id. */
  static Optional<Id> ofVolume(String text) {
    return parse(Refusals.required("the volume's id", text)).filter(id -> id.snapshot.isEmpty());
  }

  static Optional<Id> ofSnapshot(String text) {
    return parse(Refusals.required("the snapshot's id", text)).filter(id -> !id.snapshot.isEmpty());
  }

  /** Turns any name from a request into a short one that is valid for files and volumes. */
  static String key(String name) {
    return PLAIN.matcher(name).matches()
        ? name
        : "_" + UUID.nameUUIDFromBytes(name.getBytes(UTF_8));
  }

  /** A new id for each creation, because a deleted volume may linger for its snapshots. */
  static Id fresh(Kind kind, String key, int random) {
    return new Id(kind, key + "-" + HexFormat.of().toHexDigits(random), "");
  }

  /** The key from which {@link #fresh} has made this id. */
  String key() {
    return SUFFIX.matcher(name).replaceFirst("");
  }

  /** The error for a volume that another node has. */
  StatusRuntimeException attachedTo(String node) {
    return Refusals.of(
        Status.FAILED_PRECONDITION,
        this
            + " is attached to the node "
            + node
            + ". If that node no longer exists, run "
            + ShellWords.command("ashlar volume detach --force %s", name));
  }

  Id at(String snapshotName) {
    return new Id(kind, name, snapshotName);
  }

  Id volume() {
    return at("");
  }

  /** Returns the name in the form that the volume commands take. */
  VolumeRef volumeName() {
    return new VolumeRef(name, snapshot);
  }

  @Override
  public String toString() {
    return kind + ":" + volumeName();
  }
}
