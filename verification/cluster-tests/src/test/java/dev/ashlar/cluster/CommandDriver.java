package dev.ashlar.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.cli.ExitCode;
import dev.ashlar.cluster.TreeOperation.Kind;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.jspecify.annotations.NullMarked;

/**
 * Drives the command line, in this JVM.
 *
 * @param scratch a local file
 */
@NullMarked
record CommandDriver(String masters, String credentials, Path scratch) implements TreeDriver {
  private static final Pattern ENTRY =
      Pattern.compile("\"path\": *\"" + ROOT + "(.*?)\".*\"type\": *\"(\\w+)\".*\"size\": *(\\d+)");

  @Override
  public Set<Kind> kinds() {
    Set<Kind> kinds = EnumSet.range(Kind.SNAPSHOT, Kind.QUOTA);
    kinds.addAll(
        Set.of(
            Kind.READ,
            Kind.MKDIR,
            Kind.PUT,
            Kind.CHOWN,
            Kind.RENAME,
            Kind.CLONE,
            Kind.DELETE_TREE));
    return kinds;
  }

  @Override
  public void apply(TreeOperation op) throws IOException {
    String path = ROOT + op.path();
    switch (op.kind()) {
      case READ -> read(op.path());
      case MKDIR -> run("mkdir", path);
      case PUT -> run("put", Files.write(scratch, op.data()).toString(), path);
      case CHOWN -> run("chown", "" + op.number(), path);
      case RENAME -> run("mv", path, ROOT + op.target());
      case CLONE -> run("cp", path, ROOT + op.target());
      case DELETE_TREE -> run("rm", "-r", "--no-snapshot", path);
      case SNAPSHOT -> run("snapshot", "create", path + "@" + op.target());
      case DELETE_SNAPSHOT -> run("snapshot", "rm", path + "@" + op.target());
      case RESTORE -> run("snapshot", "restore", path + "@" + op.target());
      case QUOTA -> {
        if (op.number() == 0) {
          run("quota", "rm", path);
        } else {
          run("quota", "set", path, "--bytes=" + op.number(), "--files=" + op.files());
        }
      }
      default -> throw new AssertionError(op);
    }
  }

  @Override
  public Map<String, Long> list(String directory) throws IOException {
    Map<String, Long> sizes = new TreeMap<>();
    ENTRY
        .matcher(new String(run("ls", "-R", "--json", ROOT + directory), UTF_8))
        .results()
        .forEach(m ->
            sizes.put(
                m.group(1), m.group(2).equals(DIRECTORY) ? NO_SIZE : Long.parseLong(m.group(3))));
    return sizes;
  }

  @Override
  public byte[] read(String path) throws IOException {
    return run("cat", ROOT + path);
  }

  /** Reads all files with one command, because each command makes new TLS connections. */
  @Override
  public Map<String, String> view(List<String> roots) throws IOException {
    Map<String, Long> sizes = new TreeMap<>();
    for (String root : roots) {
      sizes.putAll(list(root));
    }
    List<String> cat = new ArrayList<>(List.of("cat"));
    sizes.keySet().stream().filter(p -> sizes.get(p) != NO_SIZE).forEach(p -> cat.add(ROOT + p));
    InputStream all =
        new ByteArrayInputStream(cat.size() == 1 ? new byte[0] : run(cat.toArray(String[]::new)));
    Map<String, String> view = new TreeMap<>();
    for (Map.Entry<String, Long> entry : sizes.entrySet()) {
      int size = entry.getValue().intValue();
      view.put(
          entry.getKey(),
          size == NO_SIZE ? DIRECTORY : TreeDriver.describe(size, all.readNBytes(size)));
    }
    if (all.read() >= 0) {
      throw new IOException("cat wrote more than ls listed");
    }
    return view;
  }

  private byte[] run(String... arguments) throws IOException {
    CommandRun run =
        CommandRun.of(
            Map.of("ASHLAR_CLUSTER", masters, "ASHLAR_CREDENTIALS", credentials),
            new byte[0],
            arguments);
    return switch (run.exit()) {
      case ExitCode.GOOD -> run.out();
      case ExitCode.FAILED -> throw new IOException(run.err());
      default -> throw new AssertionError(run.err());
    };
  }

  @Override
  public void close() {}
}
