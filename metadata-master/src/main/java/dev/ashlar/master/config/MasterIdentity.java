package dev.ashlar.master.config;

import dev.ashlar.linux.AtomicFile;
import dev.ashlar.linux.LocalFiles;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.text.ShellWords;
import dev.ashlar.protocol.security.Exposure;
import java.io.IOException;
import java.io.StringReader;
import java.io.StringWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Properties;
import java.util.UUID;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * The identity of a master's directory, stored in {@code identity.properties}. It is saved before
 * other masters learn of it, so their records of this directory never become wrong.
 *
 * @param incarnation a random non-zero id of this directory
 * @param group the id of the Raft group, empty until the directory belongs to a cluster
 * @param founders the founding masters, if this is one of them
 * @param started true once Raft has created its log here; a missing log then means data loss
 * @param hasAcknowledgementFile true once the acknowledgement file exists; a missing one then means
 *     data loss
 */
public record MasterIdentity(
    String name,
    long incarnation,
    String group,
    List<Founder> founders,
    boolean started,
    boolean hasAcknowledgementFile) {
  public static final String FILE = "identity.properties";

  /** The folders that can hold rows of the metadata. */
  private static final String[] DATA_FOLDERS = {
    "raft", "live", "copy", "scratch", "restored", "downloaded-backup", "fetching", "fetched"
  };

  /** Format 2 added the checksum. */
  private static final String FORMAT = "2";

  private static final String OLD_FORMAT = "1";
  private static final int MAX_BYTES = 64 << 10;

  /**
   * @param incarnation 0 if unknown to this master
   */
  public record Founder(String name, String raftAddress, String clientAddress, long incarnation) {}

  public boolean formed() {
    return !group.isEmpty();
  }

  /** Identifies the Raft group in the stamps of the disks. It is never 0. */
  public long groupHash() {
    return UUID.nameUUIDFromBytes(group.getBytes(StandardCharsets.UTF_8)).getLeastSignificantBits();
  }

  public MasterIdentity formed(String raftGroup, List<Founder> first) {
    return new MasterIdentity(name, incarnation, raftGroup, List.copyOf(first), false, false);
  }

  public MasterIdentity withStarted() {
    return new MasterIdentity(name, incarnation, group, founders, true, true);
  }

  /** Reads the identity of a directory, whatever its name. Returns null if it has none. */
  public static @Nullable MasterIdentity find(Path dir, String fallbackName) throws IOException {
    Path file = dir.resolve(FILE);
    return Files.exists(file)
        ? load(file, properties(file).getProperty("name", fallbackName))
        : null;
  }

  /** The name of a directory's master; empty if it cannot be read. */
  public static String nameOf(Path dir) {
    try {
      return properties(dir.resolve(FILE)).getProperty("name", "");
    } catch (IOException e) {
      return "";
    }
  }

  /** Reads the directory's identity, or gives a new directory one. */
  public static MasterIdentity loadOrCreate(Path dir, String name) throws AshlarException {
    Path file = dir.resolve(FILE);
    try {
      LocalFiles.createPrivateDirectory(dir, DATA_FOLDERS);
      if (Files.exists(file)) {
        return load(file, name);
      }
      if (Files.exists(dir.resolve("raft")) || Files.exists(dir.resolve("live"))) {
        throw damaged(file, name); // without the identity file, the owner of this data is unknown
      }
      long incarnation = 0;
      while (incarnation == 0) {
        incarnation = new SecureRandom().nextLong();
      }
      MasterIdentity fresh = new MasterIdentity(name, incarnation, "", List.of(), false, false);
      Exposure.confine(dir);
      fresh.save(dir);
      return fresh;
    } catch (AshlarException e) {
      throw e;
    } catch (IOException e) {
      throw new AshlarException(
          ErrorCode.UNAVAILABLE,
          "Master "
              + name
              + " cannot use its directory "
              + dir
              + " ("
              + e
              + "): make it writable, or give another one",
          e);
    }
  }

  private static MasterIdentity load(Path file, String name) throws IOException {
    Properties p = properties(file);
    String format = p.getProperty("format", "");
    if (format.isEmpty()) {
      throw damaged(file, name);
    }
    if (!format.equals(FORMAT) && !format.equals(OLD_FORMAT)) {
      throw new AshlarException(
          ErrorCode.UNSUPPORTED_VERSION,
          file
              + " has format '"
              + format
              + "', but this program knows only "
              + FORMAT
              + " and older: use a newer version of the program");
    }
    if (!p.getProperty("crc", format.equals(OLD_FORMAT) ? crc(p) : "").equals(crc(p))) {
      throw damaged(file, name);
    }
    String owner = p.getProperty("name", "");
    if (!owner.equals(name)) {
      throw new AshlarException(
          ErrorCode.INVALID,
          "The directory "
              + file.getParent()
              + " belongs to master '"
              + owner
              + "', not '"
              + name
              + "': start it under its own name or give another directory");
    }
    try {
      List<Founder> founders = new ArrayList<>();
      for (int i = 0; p.containsKey("founder." + i); i++) {
        String[] f = p.getProperty("founder." + i, "").split(" ", -1);
        founders.add(new Founder(f[0], f[1], f[2], Long.parseUnsignedLong(f[3], 16)));
      }
      return new MasterIdentity(
          name,
          Long.parseUnsignedLong(p.getProperty("incarnation", ""), 16),
          p.getProperty("group", ""),
          founders,
          Boolean.parseBoolean(p.getProperty("started")),
          Boolean.parseBoolean(p.getProperty("promises")));
    } catch (NumberFormatException | ArrayIndexOutOfBoundsException e) {
      throw damaged(file, name);
    }
  }

  private static Properties properties(Path file) throws IOException {
    Properties p = new Properties();
    if (!Files.isRegularFile(file) || Files.size(file) > MAX_BYTES) {
      return p;
    }
    try {
      p.load(new StringReader(Files.readString(file, StandardCharsets.ISO_8859_1)));
    } catch (IllegalArgumentException e) {
      p.clear();
    }
    return p;
  }

  private static AshlarException damaged(Path file, String name) {
    return new AshlarException(
        ErrorCode.CORRUPT,
        "The file "
            + file
            + ", which identifies this master, is missing or damaged. Give master "
            + name
            + " an empty directory and a new name, run "
            + ShellWords.command(
                "ashlar masters replace %s NEW-NAME RAFT-ADDRESS CLIENT-ADDRESS", name)
            + " against a running master, and start it with --join");
  }

  /** Returns the checksum of all other properties, sorted by name. */
  private static String crc(Properties p) {
    CRC32C crc = new CRC32C();
    p.stringPropertyNames().stream()
        .filter(key -> !key.equals("crc"))
        .sorted()
        .forEach(key ->
            crc.update((key + "=" + p.getProperty(key) + "\n").getBytes(StandardCharsets.UTF_8)));
    return HexFormat.of().toHexDigits((int) crc.getValue());
  }

  /** Like {@link #save}, with an error for the operator. */
  public void update(Path dir) throws AshlarException {
    try {
      save(dir);
    } catch (IOException e) {
      throw new AshlarException(
          ErrorCode.UNAVAILABLE,
          "Master " + name + " cannot write to its directory " + dir + ": " + e,
          e);
    }
  }

  /** Replaces the file atomically and durably. */
  void save(Path dir) throws IOException {
    Properties p = new Properties();
    p.setProperty("format", FORMAT);
    p.setProperty("name", name);
    p.setProperty("incarnation", Long.toHexString(incarnation));
    p.setProperty("group", group);
    p.setProperty("started", Boolean.toString(started));
    p.setProperty("promises", Boolean.toString(hasAcknowledgementFile));
    for (int i = 0; i < founders.size(); i++) {
      Founder f = founders.get(i);
      p.setProperty(
          "founder." + i,
          f.name
              + " "
              + f.raftAddress
              + " "
              + f.clientAddress
              + " "
              + Long.toHexString(f.incarnation));
    }
    p.setProperty("crc", crc(p));
    StringWriter text = new StringWriter();
    p.store(text, "Written by the master. Never copy or change it.");
    AtomicFile.replace(dir.resolve(FILE), text.toString().getBytes(StandardCharsets.ISO_8859_1));
  }
}
