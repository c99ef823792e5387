package dev.ashlar.host.setup.membership;

import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.UsageException;
import dev.ashlar.host.setup.machine.Host;
import dev.ashlar.pki.CertificateAuthority;
import dev.ashlar.protocol.security.PemFiles;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.zip.GZIPInputStream;
import java.util.zip.GZIPOutputStream;
import org.jspecify.annotations.Nullable;

/**
 * What a new host needs to join a cluster, as one line of text. It is secret: for a server it holds
 * the CA's key, and for a client its credentials.
 *
 * @param peers the masters, as NAME=RAFT/CLIENT; none for the first host
 * @param files the text of PEM files, by name
 * @param issued when 'invite' issued the name, so that a later revocation applies to the host that
 *     joins with it; null for the first host, and in an invitation of a release before 0.8.0
 */
public record Invitation(
    String name,
    List<String> peers,
    boolean encrypted,
    Map<String, String> files,
    @Nullable Instant issued) {
  private static final String PREFIX = "ashlar-invitation-";
  private static final String VERSION = "1:";
  private static final int MAX_BYTES = 64 << 10;
  private static final List<String> FILES =
      List.of(PemFiles.CA, CertificateAuthority.KEY_FILE, PemFiles.CERTIFICATE, PemFiles.KEY);

  /** Takes the PEM files of a CA's directory, or of a directory with credentials. */
  public static Invitation of(String name, List<String> peers, boolean encrypted, Path directory)
      throws IOException {
    Map<String, String> files = new TreeMap<>();
    for (String file : FILES) {
      if (Files.exists(directory.resolve(file))) {
        files.put(file, Files.readString(directory.resolve(file)));
      }
    }
    return new Invitation(
        name,
        peers,
        encrypted,
        files,
        peers.isEmpty() ? null : Instant.ofEpochMilli(System.currentTimeMillis()));
  }

  /** Returns a name that suits a server, a master and a certificate. */
  public static String checkName(String name) throws UsageException {
    if (!name.matches("[A-Za-z0-9][A-Za-z0-9._-]{0,63}")) {
      throw new UsageException(
          "'"
              + name
              + "' is no name for a host: use up to 64 letters, digits, dots, dashes and underscores");
    }
    return name;
  }

  /** Skips other lines, such as a greeting that a remote shell has printed. */
  public static Invitation read(InputStream in) throws UsageException, IOException {
    // Mail may break or quote any line, or encode it as quoted-printable. Base64 needs no padding.
    String text =
        new String(in.readNBytes(MAX_BYTES), StandardCharsets.ISO_8859_1)
            .replace("\0", "")
            .replace("=2E", ".")
            .replaceAll("=3D|[\\s=>]", "");
    Matcher start = Pattern.compile(PREFIX + "(\\d+:)").matcher(text);
    if (!start.find()) {
      throw new FailedException(
          "The input holds no invitation: pass the output of 'ashlar invite NAME'");
    }
    if (!start.group(1).equals(VERSION)) {
      throw new FailedException(
          "The invitation is from a newer release: upgrade Ashlar on this host");
    }
    Properties fields = new Properties();
    byte[] packed;
    Instant issued;
    try {
      String body = text.substring(start.end());
      packed = Base64.getMimeDecoder().decode(body.substring(0, Math.max(0, body.indexOf('.'))));
      try (InputStream unpacked = new GZIPInputStream(new ByteArrayInputStream(packed))) {
        fields.load(new ByteArrayInputStream(unpacked.readNBytes(MAX_BYTES)));
      }
      String issuedMs = fields.getProperty("issued");
      issued = issuedMs == null ? null : Instant.ofEpochMilli(Long.parseLong(issuedMs));
    } catch (IOException | IllegalArgumentException e) {
      throw new FailedException("The invitation is damaged or incomplete: copy it again", e);
    }
    Map<String, String> files = new TreeMap<>();
    FILES.stream()
        .filter(fields::containsKey)
        .forEach(file -> files.put(file, fields.getProperty(file)));
    return new Invitation(
        checkName(fields.getProperty("name", "")),
        List.of(fields.getProperty("peers", "").split(",", -1)),
        Boolean.parseBoolean(fields.getProperty("encrypted")),
        files,
        issued);
  }

  public String encode() throws IOException {
    Properties fields = new Properties();
    fields.putAll(files);
    fields.setProperty("name", name);
    fields.setProperty("peers", String.join(",", peers));
    fields.setProperty("encrypted", Boolean.toString(encrypted));
    if (issued != null) {
      fields.setProperty("issued", Long.toString(issued.toEpochMilli()));
    }
    ByteArrayOutputStream packed = new ByteArrayOutputStream();
    try (OutputStream out = new GZIPOutputStream(packed)) {
      fields.store(out, null);
    }
    return PREFIX + VERSION + Base64.getEncoder().encodeToString(packed.toByteArray()) + ".";
  }

  public boolean isForServer() {
    return files.containsKey(CertificateAuthority.KEY_FILE);
  }

  /** The addresses at which clients reach the masters. */
  public List<String> masters() {
    return peers.stream().map(peer -> peer.substring(peer.indexOf('/') + 1)).toList();
  }

  /** Whether a directory is without a CA's certificate, or has that of this cluster. */
  public boolean fits(Path directory) throws IOException {
    Path file = directory.resolve(PemFiles.CA);
    return !Files.exists(file) || Files.readString(file).equals(files.get(PemFiles.CA));
  }

  /** Writes the files. The CA's certificate comes last, and so marks a complete directory. */
  public void unpack(Host host, Path directory) throws IOException {
    Host.makeDirectory(directory, 0700);
    for (String file : FILES.reversed()) {
      String text = files.get(file);
      if (text != null) {
        host.machine.write(directory.resolve(file), text.getBytes(StandardCharsets.UTF_8), 0600);
      }
    }
  }
}
