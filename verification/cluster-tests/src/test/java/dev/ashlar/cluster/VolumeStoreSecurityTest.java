package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.AttrChange;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.FileReader;
import dev.ashlar.client.OpenMode;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.StoreCommand;
import dev.ashlar.protocol.message.StoreFileRow;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import dev.ashlar.testing.Seed;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.files.OpenFile;
import dev.ashlar.volume.lifecycle.VolumeService;
import dev.ashlar.volume.reclaim.VolumeReclaimer;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;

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
      if (entry.name().startsWith("vm@") || entry.name().startsWith(VolumeFiles.STORE_PREFIX)) {
        assertThrows(AshlarException.class, () -> guest.open(entry.attr().inode(), OpenMode.WRITE));
        assertThrows(AshlarException.class, () -> guest.unlink(directory, entry.name()));
      }
    }
    own.snapshot(name("vm@third"));
    absorbAll();
    try (FileHandle log = leaseLog(guest, name("vm"))) {
      guest.truncate(log, 0);
    }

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
    AshlarFileSystem guest = guest("db");
    try (OpenFile file = new OpenFile(guest, leaseLog(guest, name("db")))) {
      ByteBuffer block = ByteBuffer.allocate(BLOCK);
      long at = -BLOCK;
      while (block.getInt(0) != 2 || block.getInt(4) != 1_000) {
        at += BLOCK;
        file.read(at, block.clear());
      }
      file.write(at, block.clear().putInt(0, 666));
      file.sync();
      volumesOf(guest).snapshot(name("db@a"));
      file.write(at, block.clear().putInt(0, 2));
      file.sync();
    }
    volumes.snapshot(name("db@z"), Duration.ofHours(1));
    absorbAll();
    verify("db@z", tags);
  }

  @Test
  void storeGoesOnceLimitedCredentialsHaveRemovedItsVolume() throws IOException {
    var _ = createFilled("gone", 16);
    volumes.snapshot(name("gone@s1"));
    absorbAll();
    String store = ".store-%x-".formatted(baseOf("gone@s1").store());
    volumesOf(guest("gone")).removeWithSnapshots(name("gone"));
    roundsUntil(
        "the store to go",
        () -> entries().stream().noneMatch(entry -> entry.name().startsWith(store)));
  }

  private static VolumeService volumesOf(AshlarFileSystem client) {
    return new VolumeService(client, RealWorld.INSTANCE, "guest", Duration.ofSeconds(30));
  }

  /** Runs rounds of the job while a command waits for it. */
  private void withJob(Executable command) throws IOException {
    try (ExecutorService thread = Executors.newSingleThreadExecutor()) {
      Future<?> done = thread.submit(() -> assertDoesNotThrow(command));
      roundsUntil("the command to end", done::isDone);
      assertDoesNotThrow(() -> done.get());
    }
  }

  private static void verifyWith(AshlarFileSystem client, String volume, int[] tags)
      throws AshlarException {
    try (AttachedVolume attached = volumesOf(client).attachReadOnly(name(volume), MEMORY)) {
      verify(attached, tags, volume);
    }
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
    withJob(() -> verifyWith(alice, "alice", states.get("alice")));
    Set<Integer> readable =
        new BlockHunt(fs, alice)
            .everything().stream().map(BlockHunt.Block::tag).collect(Collectors.toSet());
    assertEquals(Set.of(1, 11), readable);
    volumes.removeWithSnapshots(name("bob"));
  }

  @Test
  void cloneThatAsksForEverythingFindsOnlyItsOwnBlocks() throws IOException {
    Random random = Seed.random();
    int[] base = Arrays.copyOf(createFilled("base", 5 * BLOCKS), BLOCKS);
    volumes.snapshot(name("base@large")); // without it, most of the first segment is garbage
    try (AttachedVolume attached = volumes.attach(name("base"), MEMORY)) {
      attached.trim((long) BLOCKS * BLOCK, 4L * BLOCKS * BLOCK);
    }
    volumes.snapshot(name("base@private"));
    scatter("base", base, 2, random);
    volumes.snapshot(name("base@clean"));
    int[] clean = base.clone();
    scatter("base", base, 3, random);
    volumes.snapshot(name("base@later"));
    var _ = fs.snapshots().create(catalog().directory(), "logs");
    absorbAll();
    volumes.cloneSnapshot(name("base@clean"), name("tenant"));
    volumes.cloneSnapshot(name("base@clean"), name("sibling"));
    scatter("sibling", clean.clone(), 7, random);
    volumes.snapshot(name("sibling@s"));
    volumes.snapshot(name("tenant@start"));
    int[] own = clean.clone();
    scatter("tenant", own, 8, random);
    volumes.snapshot(name("tenant@own"));
    absorbAll();
    var _ = fs.snapshots().create(Attr.ROOT, "stores");

    AshlarFileSystem tenant = guest("tenant");
    Set<BlockHunt.Block> visible = BlockHunt.blocksOf(clean, own);
    Set<BlockHunt.Block> secrets = new BlockHunt(fs, fs).inFiles();
    secrets.removeAll(visible);
    assertTrue(secrets.stream().map(BlockHunt.Block::tag).toList().containsAll(List.of(1, 3, 7)));
    assertTrue(visible.containsAll(new BlockHunt(fs, tenant).everything()), "before its grants");

    withJob(() -> verifyWith(tenant, "tenant", own));
    try (AttachedVolume attached = volumesOf(tenant).attach(name("tenant"), MEMORY)) {
      verify(attached, own, "tenant");
      assertEquals(visible, new BlockHunt(fs, tenant).everything());

      fs.snapshots().delete(catalog().directory(), "logs");
      fs.snapshots().delete(Attr.ROOT, "stores");
      long lane = storeFiles("base", StoreFileRow.Kind.LANE).getFirst().file().inode();
      long first = firstDataOf(lane);
      volumes.remove(name("base@large"));
      roundsUntil(
          "a sweep to empty the first segment",
          () -> firstDataOf(lane) >= first + StoreCommand.Grant.SEGMENT_BYTES);
      verify(attached, own, "tenant");
    }
    var _ = fs.snapshots().create(catalog().directory(), "swept");
    assertEquals(visible, new BlockHunt(fs, tenant).everything());
    verifyWith(tenant, "tenant", own);
    verifyWith(tenant, "tenant@start", clean);
    fs.snapshots().delete(catalog().directory(), "swept");
  }

  private long firstDataOf(long inode) throws AshlarException {
    try (FileReader file = fs.reader(inode)) {
      return file.dataRanges(0, file.size(), 1).getFirst().offset();
    }
  }

  /** Overwrites short runs, which add up to about a third of a volume. */
  private void scatter(String volume, int[] tags, int tag, Random random) throws AshlarException {
    try (AttachedVolume attached = volumes.attach(name(volume), MEMORY)) {
      for (int block = 0; block < tags.length - 8; block += 8 + random.nextInt(12)) {
        write(attached, tags, block, 1 + random.nextInt(8), tag);
      }
    }
  }

  @Test
  void credentialsForAPrefixReadClonesOfDifferentSnapshots() throws IOException {
    int[] tags = createFilled("golden", 64);
    AshlarFileSystem host =
        own(
            cluster.connect(
                cluster.issue(PeerIdentity.of("pve", IdentityRole.CLIENT).withVolume("pve-*"))));
    for (int version = 2; version <= 3; version++) {
      String clone = "pve-" + version;
      overwrite("golden", tags, 10, 10, version);
      volumes.snapshot(name("golden@v" + version));
      absorbAll();
      volumes.cloneSnapshot(name("golden@v" + version), name(clone));
      withJob(() -> verifyWith(host, clone, tags));
    }
  }

  @Test
  void cloneFromASnapshotOfTheDirectoryGetsNoOverwrittenBlock() throws IOException {
    int[] tags = createFilled("source", 64);
    volumes.snapshot(name("source@private"));
    absorbAll();
    overwrite("source", tags, 0, 20, 2);
    overwrite("source", tags, 0, 30, 3);
    var _ = fs.snapshots().create(catalog().directory(), "nightly");
    withJob(() -> volumes.cloneSnapshot(name("source@nightly"), name("restored")));
    fs.snapshots().delete(catalog().directory(), "nightly");

    AshlarFileSystem guest = guest("restored");
    withJob(() -> verifyWith(guest, "restored", tags));
    assertEquals(BlockHunt.blocksOf(tags), new BlockHunt(fs, guest).everything());
  }

  @Test
  @Tag("slow")
  void limitedCredentialsSalvageAClone() throws Exception {
    int[] tags = createFilled("sound", 64);
    volumes.snapshot(name("sound@s"));
    absorbAll();
    volumes.cloneSnapshot(name("sound@s"), name("hurt"));
    overwriteTwice("hurt", tags);
    AshlarFileSystem guest = guest("hurt");

    loseEndOf("hurt");
    withJob(() -> assertTrue(volumesOf(guest).salvage(name("hurt"), true, _ -> {}).isPresent()));
    withJob(() -> verifyWith(guest, "hurt", tags));
    volumes.remove(name("hurt"));
  }

  @Test
  @Tag("slow")
  void snapshotThatCannotBeAbsorbedIsRescuedAsItsRefusalSays(@TempDir Path dir) throws Exception {
    int[] tags = createFilled("torn", 64);
    overwriteTwice("torn", tags);
    volumes.snapshot(name("torn@s"));
    loseEndOf("torn@s");

    Shell.Result refusal = ashlar("ashlar volume clone torn@s saved");
    assertEquals(1, refusal.exit());
    List<String> commands =
        Pattern.compile("'(ashlar [^']*)'")
            .matcher(refusal.err())
            .results()
            .map(found ->
                found
                    .group(1)
                    .replace("FILE", dir.resolve("image").toString())
                    .replace("NEW", "saved"))
            .toList();
    assertEquals(2, commands.size(), refusal::err);
    assertTrue(ashlar(commands.getFirst()).err().contains("is damaged"));
    ashlar(commands.getLast()).mustSucceed();
    verify("saved", tags);
    volumes.removeWithSnapshots(name("torn"));
  }

  /** The volume then has the same content without the end of its log. */
  private void overwriteTwice(String volume, int[] tags) throws AshlarException {
    overwrite(volume, tags, 0, 10, 2);
    overwrite(volume, tags, 0, 10, 2);
  }

  private void loseEndOf(String name) throws Exception {
    Attr log = catalog().get(name(name));
    new ChunkLoss(cluster, fs).destroy(log, log.size() - 1);
  }

  private Shell.Result ashlar(String line) {
    String words =
        line.substring("ashlar ".length()) + " --credentials " + fs.credentials().directory();
    return cluster.run(words.split(" ", -1));
  }
}
