package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.ClientConfig;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.FileReader;
import dev.ashlar.client.OpenMode;
import dev.ashlar.client.transfer.Replica;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.message.TreeReply;
import dev.ashlar.replication.DirectoryReplica;
import dev.ashlar.replication.StreamReader;
import dev.ashlar.replication.StreamWriter;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.engine.VolumeConfig;
import dev.ashlar.volume.lifecycle.VolumeService;
import dev.ashlar.volume.replica.VolumeReplica;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.time.Duration;
import java.util.List;

/**
 * The fixture {@code level-4-snapshots}: two snapshots, a schedule, a quota, a backup on the disks,
 * a received volume, and streams of both kinds as files in the cluster.
 */
final class FixtureSnapshots {
  private static final byte[] OLD = FixtureFiles.bytes(12, 150_000);
  private static final byte[] NEW = FixtureFiles.bytes(13, 8_192);
  private static final VolumeRef VOLUME = new VolumeRef("disk", "");

  private FixtureSnapshots() {}

  private static VolumeService volumes(AshlarFileSystem fs) {
    return new VolumeService(fs, RealWorld.INSTANCE, "the fixture", Duration.ofSeconds(30));
  }

  private static Replica tree(AshlarFileSystem fs, String path) {
    return new DirectoryReplica(fs, RealWorld.INSTANCE, path, _ -> {});
  }

  /** Takes the cluster's address. */
  public static void main(String[] args) throws IOException {
    try (AshlarFileSystem fs = AshlarFileSystem.connect(ClientConfig.of(args[0]))) {
      long directory = fs.mkdirs("/tree", 0755).inode();
      fs.setxattr(FixtureFiles.put(fs, "file", OLD, "").inode(), "user.note", NEW, false, false);
      fs.rename(Attr.ROOT, "file", directory, "file", true, false);
      fs.symlink(directory, "link", "file");
      Replica tree = tree(fs, "/tree");
      Replica.Point first = tree.snapshot("a", true);
      fs.rename(directory, "link", fs.mkdirs("/tree/sub", 0700).inode(), "moved", true, false);
      FileHandle file = fs.open(fs.lookup(directory, "file").inode(), OpenMode.WRITE);
      fs.truncate(file, 0);
      fs.write(file, 0, ByteBuffer.wrap(NEW));
      fs.release(file);
      store(fs, "full.stream", tree, null, first);
      store(fs, "changes.stream", tree, first, tree.snapshot("b", true));
      fs.unlink(directory, "file");
      fs.quotas().set(directory, 1 << 20, 10);

      volumes(fs)
          .create(
              VOLUME,
              "",
              device -> {
                device.write(4096, ByteBuffer.wrap(NEW));
                return 1 << 20;
              });
      Replica volume = new VolumeReplica(volumes(fs), VOLUME, _ -> {});
      store(fs, "volume.stream", volume, null, volume.snapshot("a", true));
      receive(
          fs,
          "volume.stream",
          new VolumeReplica(volumes(fs), new VolumeRef("received", ""), _ -> {}));
      fs.snapshots()
          .schedule(
              new TreeCommand.SetSchedule(
                  fs.mkdirs("/scheduled", 0755).inode(), "", Duration.ofDays(1).toMillis(), 7));
    }
  }

  private static void store(
      AshlarFileSystem fs, String name, Replica source, Replica.Point base, Replica.Point snapshot)
      throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    StreamWriter writer = new StreamWriter(bytes);
    writer.accept(source.header(base, snapshot));
    source.send(base, snapshot, writer);
    FixtureFiles.put(fs, name, bytes.toByteArray(), "");
  }

  private static void receive(AshlarFileSystem fs, String name, Replica target) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (FileReader reader = fs.reader("/" + name)) {
      reader.transferTo(Channels.newChannel(bytes));
    }
    target.receive(new StreamReader(new ByteArrayInputStream(bytes.toByteArray())), false, _ -> {});
  }

  static void verify(AshlarFileSystem fs) throws IOException {
    assertEquals(new TreeReply.Totals(0, 0, 0, 2), fs.quotas().list().getFirst().used());
    assertEquals(7, fs.snapshots().schedules().getFirst().keep());
    receive(fs, "full.stream", tree(fs, "/copy"));
    receive(fs, "changes.stream", tree(fs, "/copy"));
    for (String top : List.of("tree", "copy")) {
      FixtureFiles.expect(fs, top + "/.snapshots/a/link", OLD);
      FixtureFiles.expect(fs, top + "/.snapshots/b/file", NEW);
      assertArrayEquals(
          NEW,
          fs.getxattr(fs.resolve("/" + top + "/.snapshots/b/file").attr().inode(), "user.note"));
      assertEquals("file", fs.readlink(fs.resolve("/" + top + "/sub/moved", false).attr().inode()));
    }
    receive(
        fs, "volume.stream", new VolumeReplica(volumes(fs), new VolumeRef("copy", ""), _ -> {}));
    for (String name : List.of("received", "copy")) {
      VolumeRef volume = new VolumeRef(name, "");
      assertEquals(
          new VolumeReplica(volumes(fs), VOLUME, _ -> {}).named("a").guid(),
          new VolumeReplica(volumes(fs), volume, _ -> {}).named("a").guid());
      try (AttachedVolume device =
          volumes(fs).attachReadOnly(volume, () -> VolumeConfig.DEFAULT_MEMORY_BYTES)) {
        ByteBuffer content = ByteBuffer.allocate(NEW.length);
        device.read(4096, content);
        assertArrayEquals(NEW, content.array());
      }
    }
  }
}
