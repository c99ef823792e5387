package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.AttrChange;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.FileReader;
import dev.ashlar.client.OpenFile;
import dev.ashlar.client.OpenMode;
import dev.ashlar.client.Owner;
import dev.ashlar.client.PosixFileSystem;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;

/**
 * Makes random changes to a directory tree, and describes everything that a snapshot of it must
 * preserve.
 */
record RandomTree(AshlarFileSystem fs, PosixFileSystem posix, long root, Random random) {
  private static final Set<ErrorCode> REFUSALS =
      Set.of(
          ErrorCode.EXISTS,
          ErrorCode.NOT_FOUND,
          ErrorCode.NOT_EMPTY,
          ErrorCode.IS_DIRECTORY,
          ErrorCode.NOT_DIRECTORY,
          ErrorCode.INVALID,
          ErrorCode.PERMISSION,
          ErrorCode.NO_ATTRIBUTE);
  private static final Owner USER = new Owner(1000, 100);

  void change(int steps) throws IOException {
    for (int step = 0; step < steps; step++) {
      try {
        changeOnce();
      } catch (AshlarException e) {
        assertTrue(REFUSALS.contains(e.code()), e::toString);
      }
    }
  }

  /** Clones whole files and ranges between the files of the tree. */
  void cloneSome(int steps) throws IOException {
    for (int step = 0; step < steps; step++) {
      List<Attr> files = new ArrayList<>();
      collectFiles(root, files);
      Attr source = files.get(random.nextInt(files.size()));
      if (random.nextBoolean()) {
        fs.cloneFile(source.inode(), directory(), "c" + random.nextInt(9), StageOptions.DEFAULT);
      } else {
        FileHandle target =
            fs.open(files.get(random.nextInt(files.size())).inode(), OpenMode.WRITE);
        long offset = random.nextLong(source.size());
        fs.cloneRange(
            source.inode(),
            offset,
            target,
            source.size() + random.nextInt(9_000),
            source.size() - offset);
        fs.release(target);
      }
    }
  }

  private void collectFiles(long directory, List<Attr> files) throws IOException {
    for (Attr attr : fs.stream(directory).map(MasterReply.Entry::attr).toList()) {
      if (attr.isDirectory()) {
        collectFiles(attr.inode(), files);
      } else if (attr.nodeType() == NodeType.FILE && attr.size() > 0) {
        files.add(attr);
      }
    }
  }

  private long directory() throws IOException {
    long at = root;
    while (random.nextInt(3) > 0) {
      List<Attr> below =
          fs.stream(at).map(MasterReply.Entry::attr).filter(Attr::isDirectory).toList();
      at = below.isEmpty() ? at : below.get(random.nextInt(below.size())).inode();
    }
    return at;
  }

  private String name() {
    return "n" + random.nextInt(5);
  }

  private void changeOnce() throws IOException {
    long parent = directory();
    String name = name();
    switch (random.nextInt(16)) {
      case 0, 1 -> posix.mkdir(parent, name, 0750, USER);
      case 2 -> posix.rmdir(parent, name);
      case 3 -> posix.unlink(parent, name);
      case 4 -> posix.symlink(parent, name, "../" + name(), USER);
      case 5 ->
          posix.mknod(
              parent,
              name,
              random.nextBoolean() ? NodeType.FIFO : NodeType.BLOCK_DEVICE,
              0600,
              5,
              USER);
      case 6, 7, 8 -> posix.rename(parent, name, directory(), name(), false, random.nextBoolean());
      case 9 -> posix.link(fs.lookup(parent, name).inode(), directory(), name());
      case 10 ->
          posix.setattr(
              fs.lookup(parent, name).inode(),
              AttrChange.NONE.uid(random.nextInt(3)).mode(04700 + random.nextInt(8)));
      case 11 ->
          fs.setxattr(
              fs.lookup(parent, name).inode(),
              "user." + name(),
              new byte[random.nextInt(3)],
              false,
              false);
      case 12 -> fs.removexattr(fs.lookup(parent, name).inode(), "user." + name());
      default -> write(parent, name);
    }
  }

  private void write(long parent, String name) throws IOException {
    if (fs.stream(parent)
        .anyMatch(entry -> entry.name().equals(name) && entry.attr().nodeType() != NodeType.FILE)) {
      return;
    }
    try (OpenFile file = posix.create(parent, name, 0644, USER, false)) {
      int offset = random.nextInt(3) * random.nextInt(100_000);
      switch (random.nextInt(5)) {
        case 0 -> file.truncate(offset);
        case 1 -> file.punchHole(offset, 1 + random.nextInt(20_000));
        default ->
            file.write(
                offset,
                ByteBuffer.wrap(FixtureFiles.bytes(random.nextInt(), 1 + random.nextInt(30_000))));
      }
    }
  }

  /** One line per name, without inode numbers. */
  static List<String> describe(AshlarFileSystem fs, long directory) throws IOException {
    List<String> lines = new ArrayList<>();
    describe(fs, "", fs.getattr(directory), new HashMap<>(), lines);
    return lines;
  }

  private static void describe(
      AshlarFileSystem fs, String path, Attr attr, Map<Long, String> firstNames, List<String> lines)
      throws IOException {
    StringBuilder line =
        new StringBuilder(
            "%s %o %d:%d %d"
                .formatted(path, attr.mode(), attr.uid(), attr.gid(), attr.modifiedNs()));
    line.append(" =").append(firstNames.computeIfAbsent(attr.inode(), _ -> path));
    for (String name : fs.listxattrs(attr.inode())) {
      line.append(' ').append(name).append(Arrays.toString(fs.getxattr(attr.inode(), name)));
    }
    switch (attr.nodeType()) {
      case SYMLINK -> line.append(' ').append(fs.readlink(attr.inode()));
      case BLOCK_DEVICE -> line.append(' ').append(attr.rdev());
      case FILE -> {
        try (FileReader reader = fs.reader(attr.inode())) {
          ByteBuffer content = ByteBuffer.allocate((int) reader.size());
          reader.read(0, content);
          line.append(
              " %d %d %d"
                  .formatted(
                      reader.size(),
                      fs.allocatedBytes(attr.inode()),
                      Arrays.hashCode(content.array())));
        }
      }
      default -> {}
    }
    lines.add(line.toString());
    for (MasterReply.Entry entry :
        attr.isDirectory() ? fs.stream(attr.inode()).toList() : List.<MasterReply.Entry>of()) {
      describe(fs, path + "/" + entry.name(), entry.attr(), firstNames, lines);
    }
  }
}
