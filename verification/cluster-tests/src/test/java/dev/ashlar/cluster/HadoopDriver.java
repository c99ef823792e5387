package dev.ashlar.cluster;

import dev.ashlar.cluster.TreeOperation.Kind;
import dev.ashlar.hadoop.HadoopFileSystem;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.URI;
import java.util.EnumSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FileStatus;
import org.apache.hadoop.fs.FileUtil;
import org.apache.hadoop.fs.Options;
import org.apache.hadoop.fs.Path;
import org.jspecify.annotations.NullMarked;

/** Drives the Hadoop file system. */
@NullMarked
final class HadoopDriver implements TreeDriver {
  private final HadoopFileSystem fs = new HadoopFileSystem();

  HadoopDriver(String masters, String credentials) throws IOException {
    Configuration conf = new Configuration();
    conf.set(HadoopFileSystem.MASTERS_PREFIX + "localhost", masters);
    conf.set(HadoopFileSystem.CREDENTIALS, credentials);
    fs.initialize(URI.create("ashlar://localhost/"), conf);
  }

  @Override
  public Set<Kind> kinds() {
    Set<Kind> kinds = EnumSet.range(Kind.READ, Kind.DELETE_TREE);
    kinds.removeAll(Set.of(Kind.PUT, Kind.PUT_OBJECT, Kind.PUT_BELOW, Kind.OVERWRITE, Kind.CLONE));
    kinds.addAll(Set.of(Kind.SNAPSHOT, Kind.DELETE_SNAPSHOT));
    return kinds;
  }

  @Override
  public void apply(TreeOperation op) throws IOException {
    Path path = new Path(ROOT + op.path());
    switch (op.kind()) {
      case READ -> read(op.path());
      case MKDIR -> require(fs.mkdirs(path));
      case CREATE, APPEND -> {
        try (OutputStream out =
            op.kind() == Kind.CREATE ? fs.create(path, false) : fs.append(path)) {
          out.write(op.data());
        }
      }
      case TRUNCATE -> require(fs.truncate(path, op.number()));
      case CHOWN -> fs.setOwner(path, "" + op.number(), null);
      case RENAME ->
          FileUtil.rename(fs, path, new Path(ROOT + op.target()), Options.Rename.OVERWRITE);
      case DELETE, DELETE_TREE -> require(fs.delete(path, op.kind() == Kind.DELETE_TREE));
      case SNAPSHOT -> fs.createSnapshot(path, op.target());
      case DELETE_SNAPSHOT -> fs.deleteSnapshot(path, op.target());
      default -> throw new AssertionError(op);
    }
  }

  private static void require(boolean done) throws IOException {
    if (!done) {
      throw new IOException("The call returned false");
    }
  }

  @Override
  public Map<String, Long> list(String directory) throws IOException {
    Map<String, Long> sizes = new TreeMap<>();
    for (FileStatus entry : fs.listStatus(new Path(ROOT + directory))) {
      String path = directory + "/" + entry.getPath().getName();
      sizes.put(path, entry.isDirectory() ? NO_SIZE : entry.getLen());
      if (entry.isDirectory()) {
        sizes.putAll(list(path));
      }
    }
    return sizes;
  }

  @Override
  public byte[] read(String path) throws IOException {
    try (InputStream in = fs.open(new Path(ROOT + path))) {
      return in.readAllBytes();
    }
  }

  @Override
  public void close() throws IOException {
    fs.close();
  }
}
