package dev.ashlar.block.command;

import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.Sizes;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.Volume;
import dev.ashlar.volume.lifecycle.VolumeService;
import dev.ashlar.volume.lifecycle.VolumeSettings;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import org.apache.commons.cli.Option;
import org.jspecify.annotations.Nullable;

/** One run of a {@link VolumeAction}: its operands, counted from 0, and its connection. */
public final class VolumeCall implements AutoCloseable {
  public static final String STANDARD_STREAM = "-";
  public static final Option POLICY =
      VolumeAction.option("policy", "POLICY", "redundancy, such as rs-4-2; default: the cluster's");
  public static final Option MANAGER =
      VolumeAction.option(
          "manager", "MANAGER", "assign the volume to this program; see 'volume assign'");
  public static final Option OWN =
      VolumeAction.flag(
          "own",
          "use the volume's own snapshot, although a locked one of a directory has its name");
  public static final Option JSON = VolumeAction.flag("json", "print JSON");

  private static final int SECTOR_BYTES = 512;
  private static final Duration IO_TIMEOUT = Duration.ofSeconds(30);

  private final Invocation in;
  private @Nullable Connection connection;

  VolumeCall(Invocation in) {
    this.in = in;
  }

  public Invocation invocation() {
    return in;
  }

  public Terminal terminal() {
    return in.terminal();
  }

  public boolean has(String option) {
    return in.has(option);
  }

  /** Connects to the cluster on first use. */
  public AshlarFileSystem fs() throws UsageException, IOException {
    if (connection == null) {
      connection = Connection.open(in);
    }
    return connection.fs();
  }

  public VolumeService volumes() throws UsageException, IOException {
    String process =
        "ashlar volume "
            + in.operands().getFirst()
            + " (pid "
            + ProcessHandle.current().pid()
            + ")";
    String manager = has("manager") ? manager(in.text("manager", "")) : "";
    return new VolumeService(fs(), RealWorld.INSTANCE, process, IO_TIMEOUT, manager);
  }

  static String manager(String text) throws UsageException {
    try {
      VolumeSettings.checkManager(text);
      return text;
    } catch (AshlarException e) {
      throw new UsageException(String.valueOf(e.getMessage()), e);
    }
  }

  int operandCount() {
    return in.operands().size() - 1;
  }

  public String operand(int index) {
    return in.operands().get(index + 1);
  }

  /** An operand that names a volume or a snapshot. */
  public VolumeRef name(int index) throws UsageException {
    return parseName(operand(index), operand(index).contains("@"));
  }

  public VolumeRef volume(int index) throws UsageException {
    return parseName(operand(index), false);
  }

  /**
   * Returns a name whose content is to be used. Whoever may write a volume could otherwise pass off
   * a snapshot of their own as the locked one.
   */
  public VolumeRef unambiguous(VolumeRef name) throws UsageException, IOException {
    Optional<String> locked = has("own") ? Optional.empty() : volumes().lockedNamesake(name);
    if (locked.isPresent()) {
      throw new FailedException(
          "%s names both a snapshot of the volume and a locked snapshot of a directory. Add --own for the first, or clone the locked one with %s"
              .formatted(name, ShellWords.command("ashlar cp %s /.volumes/NEW", locked.get())));
    }
    return name;
  }

  VolumeRef snapshot(int index) throws UsageException {
    return parseName(operand(index), true);
  }

  private static VolumeRef parseName(String text, boolean snapshot) throws UsageException {
    try {
      VolumeRef name = VolumeRef.parse(text);
      name.requireKind(snapshot);
      return name;
    } catch (AshlarException e) {
      throw new UsageException(String.valueOf(e.getMessage()), e);
    }
  }

  long size(int index) throws UsageException {
    String text = operand(index);
    try {
      long size = Sizes.parse(text);
      Volume.checkSize(size);
      if (size % SECTOR_BYTES != 0) {
        throw new UsageException(
            "The size "
                + text
                + " is not a multiple of 512 bytes; the next one is "
                + Math.ceilDiv(size, SECTOR_BYTES) * SECTOR_BYTES);
      }
      CommandOptions.warnOfMissingUnit(terminal(), text, size);
      return size;
    } catch (IllegalArgumentException | AshlarException e) {
      throw new UsageException(String.valueOf(e.getMessage()), e);
    }
  }

  /** Empty for the default policy. */
  public String policy() throws UsageException {
    return CommandOptions.policy(in);
  }

  public static Path imagePath(String file) throws FailedException {
    Path path = Path.of(file);
    if (Files.isDirectory(path)) {
      throw new FailedException("'" + file + "' is a directory; name an image file");
    }
    return path;
  }

  /** Disconnects from the cluster. {@link #fs} connects again. */
  @Override
  public void close() throws IOException {
    if (connection != null) {
      connection.close();
      connection = null;
    }
  }
}
