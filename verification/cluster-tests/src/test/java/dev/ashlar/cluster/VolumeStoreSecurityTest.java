package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.AttrChange;
import dev.ashlar.client.DataRange;
import dev.ashlar.client.FileReader;
import dev.ashlar.client.OpenMode;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.files.OpenFile;
import dev.ashlar.volume.lifecycle.VolumeService;
import dev.ashlar.volume.reclaim.VolumeReclaimer;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** What the credentials of one volume can do to the store that it shares. */
@Tag("extended")
class VolumeStoreSecurityTest extends StoreFixture {
  private static final int BLOCKS = 1_024;

  @Override
  void configure() throws IOException {
    cluster.secure();
  }

  @Override
  AshlarFileSystem jobClient() throws IOException {
    return own(cluster.connect(cluster.credentials("job", IdentityRole.MASTER)));
  }

  private AshlarFileSystem guest(String volume) throws IOException {
    return own(
        cluster.connect(
            cluster.issue(PeerIdentity.of(volume, IdentityRole.CLIENT).withVolume(volume))));
  }

  @Test
  void forgedCleanerCannotDamageALockedSnapshot() throws IOException {
    int[] tags = createFilled("vm", BLOCKS);
    AshlarFileSystem guest = guest("vm");
    VolumeService own =
        new VolumeService(guest, RealWorld.INSTANCE, "guest", Duration.ofSeconds(30));
    own.snapshot(name("vm@first"), Duration.ofHours(1));
    absorbAll();
    int[] first = tags.clone();
    try (AttachedVolume volume = own.attach(name("vm"), MEMORY)) {
      write(volume, tags, 0, 100, 2);
    }
    own.snapshot(name("vm@second"), Duration.ofHours(1));

    // The real job, run with the guest's rights, and then every change that it could try.
    var _ =
        Calls.attempt(
            () -> new VolumeReclaimer(guest, RealWorld.INSTANCE).round(), ErrorCode.PERMISSION);
    long directory = fs.resolve("/.volumes").attr().inode();
    for (MasterReply.Entry entry : entries()) {
      if (entry.name().startsWith("vm@")) {
        assertThrows(AshlarException.class, () -> guest.open(entry.attr().inode(), OpenMode.WRITE));
        assertThrows(AshlarException.class, () -> guest.unlink(directory, entry.name()));
      }
    }
    own.snapshot(name("vm@third"));
    absorbAll();
    guest.unlink(directory, "vm");

    own.remove(name("vm@third"));
    for (int i = 0; i < 10; i++) {
      round();
    }
    verify("vm@first", first);
    verify("vm@second", tags);
    own.rollback(name("vm@second"));
    verify("vm", tags);
  }

  @Test
  void forgedEarlierVersionDoesNotEnterALockedSnapshot() throws IOException {
    int[] tags = createFilled("db", 4 * BLOCKS);
    try (AttachedVolume volume = volumes.attach(name("db"), MEMORY)) {
      for (int block = 0; block < tags.length; block += 2) { // for a map of several pages
        write(volume, tags, block, 1, 2);
      }
    }
    volumes.snapshot(name("db@z"), Duration.ofHours(1));
    AshlarFileSystem guest = guest("db");
    long directory = fs.resolve("/.volumes").attr().inode();
    long forged =
        guest
            .cloneFile(volumes.identity(name("db@z")), directory, "db@a", StageOptions.DEFAULT)
            .inode();
    try (OpenFile file = new OpenFile(guest, forged)) {
      ByteBuffer block = ByteBuffer.allocate(BLOCK);
      long at = -BLOCK;
      while (block.getInt(0) != 2 || block.getInt(4) != 1_000) {
        at += BLOCK;
        file.read(at, block.clear());
      }
      file.write(at, block.clear().putInt(0, 666));
      file.sync();
    }
    absorbAll();
    verify("db@z", tags);
  }

  @Test
  void credentialsOfAVolumeRemoveItsStoreWithIt() throws IOException {
    var _ = createFilled("gone", 16);
    volumes.snapshot(name("gone@s1"));
    absorbAll();
    new VolumeService(guest("gone"), RealWorld.INSTANCE, "guest", Duration.ofSeconds(30))
        .removeWithSnapshots(name("gone"));
    assertTrue(entries().stream().noneMatch(entry -> entry.name().startsWith("gone")));
  }

  @Test
  void volumeWithALockedSnapshotIsRolledBackToASnapshotOfTheDirectory() throws IOException {
    int[] tags = createFilled("back", 64);
    volumes.snapshot(name("back@s1"));
    absorbAll();
    int[] first = tags.clone();
    long directory = fs.resolve("/.volumes").attr().inode();
    var _ = fs.snapshots().create(directory, "all");
    overwrite("back", tags, 0, 10, 2);
    volumes.snapshot(name("back@locked"), Duration.ofHours(1));
    absorbAll();

    volumes.rollback(name("back@all"));
    fs.snapshots().delete(directory, "all");
    overwrite("back", first, 20, 10, 3);
    volumes.snapshot(name("back@s3"));
    absorbAll();
    verify("back", first);
    verify("back@s3", first);
    verify("back@locked", tags);
  }

  @Test
  void ownerOfAVolumeCanReadItsStore() throws IOException {
    int[] tags = createFilled("owned", BLOCKS);
    long directory = fs.resolve("/.volumes").attr().inode();
    var _ = fs.setattr(directory, AttrChange.NONE.mode(01777));
    var _ = fs.setattr(volumes.identity(name("owned")), AttrChange.NONE.uid(1000).gid(1000));
    AshlarFileSystem owner =
        own(
            cluster.connect(
                cluster.issue(PeerIdentity.of("owner", IdentityRole.CLIENT).withUser(1000, 1000))));
    VolumeService own =
        new VolumeService(owner, RealWorld.INSTANCE, "owner", Duration.ofSeconds(30));
    own.snapshot(name("owned@s1"));
    absorbAll();
    own.cloneSnapshot(name("owned@s1"), name("owned2"));
    for (String volume : List.of("owned", "owned2")) {
      try (AttachedVolume attached = own.attach(name(volume), MEMORY)) {
        verify(attached, tags, volume);
      }
    }
  }

  @Test
  void cloneReadsNeitherItsSiblingNorItsOriginsLaterData() throws IOException {
    int[] template = createFilled("template", BLOCKS);
    volumes.snapshot(name("template@base"));
    absorbAll();
    Map<String, int[]> states = new TreeMap<>();
    for (String volume : List.of("alice", "bob")) {
      volumes.cloneSnapshot(name("template@base"), name(volume));
    }
    for (String volume : List.of("alice", "bob", "template")) {
      states.put(volume, template.clone());
      overwrite(volume, states.get(volume), 0, 10, 10 + states.size());
      volumes.snapshot(name(volume + "@later"));
    }
    absorbAll();
    AshlarFileSystem alice = guest("alice");
    try (AttachedVolume volume =
        new VolumeService(alice, RealWorld.INSTANCE, "alice", Duration.ofSeconds(30))
            .attach(name("alice"), MEMORY)) {
      verify(volume, states.get("alice"), "alice");
    }
    // Without links of its own, a volume gets none of the others, whoever attaches it.
    AshlarFileSystem bob = guest("bob");
    for (MasterReply.Entry entry : entries()) {
      if (entry.name().startsWith("bob@.index")) {
        bob.unlink(fs.resolve("/.volumes").attr().inode(), entry.name());
      }
    }
    assertThrows(AshlarException.class, () -> volumes.attach(name("bob"), MEMORY));
    Set<Integer> readable = new TreeSet<>();
    for (MasterReply.Entry entry : entries()) {
      Calls.attempt(() -> collectTags(alice, entry.attr().inode(), readable), ErrorCode.PERMISSION);
    }
    assertTrue(
        readable.containsAll(Set.of(1, 11)) && !readable.contains(12) && !readable.contains(13));
    volumes.removeWithSnapshots(name("bob"));
  }

  /** Collects the numbers of a file's blocks that are the tenth block of a volume. */
  private static void collectTags(AshlarFileSystem fs, long inode, Set<Integer> tags)
      throws AshlarException {
    try (FileReader file = fs.reader(inode)) {
      for (DataRange range : file.dataRanges(0, file.size(), 1_000)) {
        ByteBuffer data = ByteBuffer.allocate((int) range.length());
        var _ = file.read(range.offset(), data);
        for (int at = 0; at < range.length(); at += BLOCK) {
          if (data.getInt(at + 4) == 9) {
            tags.add(data.getInt(at));
          }
        }
      }
    }
  }
}
