package dev.ashlar.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.block.image.RawImages;
import dev.ashlar.cli.Progress;
import dev.ashlar.cli.Terminal;
import dev.ashlar.cli.fsck.ClusterFsck;
import dev.ashlar.cli.fsck.DamagedFile;
import dev.ashlar.cli.fsck.Fsck;
import dev.ashlar.cli.fsck.VolumeLossLocator;
import dev.ashlar.cli.fsck.VolumeLosses;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.FileBatch;
import dev.ashlar.client.FileHandle;
import dev.ashlar.client.FileReader;
import dev.ashlar.client.FileWriter;
import dev.ashlar.client.ObjectStore;
import dev.ashlar.client.ObjectVersions;
import dev.ashlar.client.OpenMode;
import dev.ashlar.client.StageOptions;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.BlockLayout;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.RealWorld;
import dev.ashlar.protocol.internal.damage.LostBytes;
import dev.ashlar.protocol.internal.damage.LostPiece;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.ExtentCommand;
import dev.ashlar.protocol.message.ExtentRequest;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.protocol.message.ObjectVersion;
import dev.ashlar.protocol.security.IdentityRole;
import dev.ashlar.protocol.security.PeerIdentity;
import dev.ashlar.testing.Seed;
import dev.ashlar.volume.attachment.AttachedVolume;
import dev.ashlar.volume.engine.LenientReader;
import dev.ashlar.volume.lifecycle.VolumeService;
import dev.ashlar.volume.log.RangeSet;
import dev.ashlar.volume.log.RangeSet.Range;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.jr.ob.JSON;

/** Over random damage, the list of fsck equals what reading everything finds. */
@Tag("extended")
class ExactLossTest extends StoreFixture {
  private static final List<String> POLICIES =
      List.of("mirror-2", "mirror-3", "rs-2-1", "rs-4-2", "rs-3-2-16k-64k");
  private static final int VOLUME_BLOCKS = 256;

  /** The unreadable ranges by path and by volume, and the unreadable versions of objects. */
  private record Losses(
      Map<String, List<Range>> files, Map<String, List<Range>> volumes, Set<String> objects) {
    Losses() {
      this(new TreeMap<>(), new TreeMap<>(), new TreeSet<>());
    }
  }

  private final Random random = Seed.random();
  private final Map<String, byte[]> files = new TreeMap<>();
  private final Map<String, byte[]> images = new TreeMap<>();

  @Override
  void configure() throws IOException {
    cluster.empty().layout(2, "mirror-2");
    cluster.secure();
  }

  @Override
  AshlarFileSystem jobClient() throws IOException {
    return own(cluster.connect(cluster.credentials("job", IdentityRole.MASTER)));
  }

  @Test
  void fsckListsWhatReadingFinds(@TempDir Path local) throws Exception {
    createFiles();
    createObjects();
    createVolumes();
    fs.snapshots().create(Attr.ROOT, "all");
    remember("");
    remember("/.snapshots/all");
    for (String snapshot : List.of("a", "b", "c")) {
      remember("/d/.snapshots/" + snapshot);
    }
    for (String volume :
        List.of("plain", "v", "v@a", "v@b", "v@late", "c", "plain@all", "v@all", "c@all")) {
      ByteArrayOutputStream image = new ByteArrayOutputStream();
      assertEquals(List.of(), export(volumes, volume, image));
      images.put(volume, image.toByteArray());
    }

    RandomDamage damage = new RandomDamage(cluster, fs, random);
    Losses verified = fsck("--verify");
    InProcessCluster.await(
        "the masters to know all damage",
        () -> {
          damage.tellMasters(); // a busy leader drops reports
          return requireEqual(verified, fsck());
        });

    Losses found = readEverything(damage);
    assertEquals(found.files, verified.files);
    assertEquals(found.volumes, verified.volumes);
    assertEquals(found.objects, verified.objects);
    assertFalse(found.files.isEmpty() || found.files.size() == files.size());
    readWithLimitedCredentials(found);
    checkText(found);
    checkPieces();
    checkGet(found, local);
  }

  private byte[] content(int maxBytes) {
    byte[] bytes = new byte[1 + random.nextInt(maxBytes)];
    random.nextBytes(bytes);
    return bytes;
  }

  private String policy() {
    return POLICIES.get(random.nextInt(POLICIES.size()));
  }

  private Attr put(long directory, String path, String policy, byte[] content) throws IOException {
    try (FileWriter writer =
        fs.stageBelow(directory, path, StageOptions.DEFAULT.withPolicy(policy))) {
      writer.write(ByteBuffer.wrap(content));
      return writer.commit();
    }
  }

  /** Packs, large files and clones, with overwrites, renames and deletions between snapshots. */
  private void createFiles() throws IOException {
    long top = fs.mkdirs("/d", 0755).inode();
    List<String> names = new ArrayList<>();
    for (String policy : POLICIES) {
      long directory = fs.mkdir(top, "pack-" + policy, 0755).inode();
      run("policy", "set", "/d/pack-" + policy, policy).mustSucceed();
      FileBatch pack = new FileBatch(fs, directory, 0644);
      for (int i = 0; i < 8; i++) {
        pack.add("small-" + i, content(60_000));
      }
      pack.commit();
      put(top, policy, policy, content(700_000));
      names.add(policy);
    }
    for (String snapshot : List.of("a", "b", "c")) {
      fs.snapshots().create(top, snapshot);
      for (int i = 0; i < 4; i++) {
        String name = names.get(random.nextInt(names.size()));
        Attr file = fs.lookup(top, name);
        String fresh = snapshot + i;
        switch (i) {
          case 0 -> {
            fs.cloneFile(file.inode(), top, fresh, StageOptions.DEFAULT);
            names.add(fresh);
          }
          case 1, 2 -> {
            FileHandle handle = fs.open(file.inode(), OpenMode.WRITE);
            fs.write(handle, random.nextLong(file.size()), ByteBuffer.wrap(content(200_000)));
            fs.release(handle);
          }
          default -> {
            names.remove(name);
            if (random.nextBoolean()) {
              fs.unlink(top, name);
            } else {
              fs.rename(top, name, Attr.ROOT, fresh, true, false);
            }
          }
        }
      }
    }
  }

  private void createObjects() throws IOException {
    for (String root : List.of("/buckets", "/other")) {
      long bucket = fs.mkdirs(root + "/b", 0755).inode();
      put(bucket, "dir/key-0", policy(), content(400_000)); // the null version
      fs.objects(root).versions().setVersioning(bucket, true);
      for (int i = 0; i < 4; i++) {
        put(bucket, "dir/key-" + i % 2, policy(), content(400_000));
      }
    }
  }

  private void createVolumes() throws IOException {
    for (String volume : List.of("plain", "v")) {
      volumes.create(name(volume), (long) VOLUME_BLOCKS * BLOCK, policy());
      scribble(volume);
    }
    for (String snapshot : List.of("v@a", "v@b")) {
      volumes.snapshot(name(snapshot));
      absorbAll();
      scribble("v");
    }
    volumes.cloneSnapshot(name("v@a"), name("c"));
    scribble("c");
    volumes.snapshot(name("v@late")); // stays a frozen file
  }

  private void scribble(String volume) throws IOException {
    try (AttachedVolume attached = volumes.attach(name(volume), MEMORY)) {
      for (int i = 0; i < 6; i++) {
        int block = random.nextInt(VOLUME_BLOCKS);
        byte[] data = new byte[Math.min(1 + random.nextInt(60), VOLUME_BLOCKS - block) * BLOCK];
        random.nextBytes(data);
        if (i == 5) {
          attached.trim((long) block * BLOCK, data.length);
        } else {
          attached.write((long) block * BLOCK, ByteBuffer.wrap(data));
        }
      }
    }
  }

  /** Keeps the content of all files below a directory. */
  private void remember(String directory) throws IOException {
    for (MasterReply.Entry entry : fs.stream(fs.resolve(directory + "/").attr().inode()).toList()) {
      String path = directory + "/" + entry.name();
      if (entry.attr().isDirectory()) {
        remember(path);
      } else if (entry.attr().links() == 1 || !entry.name().startsWith("c@.")) {
        ByteBuffer content = ByteBuffer.allocate((int) entry.attr().size());
        try (FileReader reader = fs.reader(path)) {
          assertEquals(List.of(), read(reader, content));
        }
        files.put(path, content.array());
      }
    }
  }

  /** Returns the ranges that could not be read. */
  private static List<Range> read(FileReader reader, ByteBuffer content) throws IOException {
    RangeSet lost = new RangeSet();
    while (content.hasRemaining()) {
      int at = content.position();
      try {
        reader.read(at, content);
      } catch (AshlarException e) {
        assertEquals(ErrorCode.DATA_LOST, e.code(), e.getMessage());
        var range = Objects.requireNonNull(LostBytes.of(e)).inFile();
        lost.add(range.offset(), range.offset() + range.length());
        content.position((int) (range.offset() + range.length()));
      }
    }
    return lost.ranges();
  }

  /** Also checks that all other bytes are right. */
  private List<Range> read(AshlarFileSystem client, String path) throws IOException {
    ByteBuffer content = ByteBuffer.allocate(files.get(path).length);
    try (FileReader reader = client.reader(path)) {
      List<Range> lost = read(reader, content);
      assertArrayEquals(withZeros(files.get(path), lost), content.array(), path);
      return lost;
    }
  }

  private static byte[] withZeros(byte[] content, List<Range> ranges) {
    byte[] copy = content.clone();
    ranges.forEach(range -> Arrays.fill(copy, (int) range.start(), (int) range.end(), (byte) 0));
    return copy;
  }

  private static List<Range> export(VolumeService client, String volume, OutputStream image)
      throws IOException {
    try (AttachedVolume attached = client.attachReadOnly(name(volume), MEMORY, true)) {
      LenientReader reader = new LenientReader(attached);
      RawImages.exportStream(reader, Channels.newChannel(image), _ -> {});
      return reader.lost();
    }
  }

  /** A volume that cannot be opened has no ranges. */
  private static List<Range> lostIn(VolumeService client, String volume) throws IOException {
    return Calls.orElse(
        () -> export(client, volume, OutputStream.nullOutputStream()),
        List.of(),
        ErrorCode.DATA_LOST);
  }

  private Losses readEverything(RandomDamage damage) throws IOException {
    Losses found = new Losses();
    for (String path : files.keySet()) {
      List<Range> lost = read(fs, path);
      putUnlessEmpty(found.files, path, lost);
      long inode = fs.resolve(path).attr().inode();
      for (Range range : lost) {
        for (long at = range.start(); at < range.end(); at += BlockLayout.SLICE_BYTES) {
          var page =
              fs.internal()
                  .extents(new ExtentRequest.GetExtents(inode, ExtentCommand.LATEST, at, 1, 1, 0));
          assertTrue(
              damage.hasDestroyed(
                  page.chunks().getFirst().place().chunk(),
                  page.extents().getFirst().chunkOffset()),
              path + " has survived at " + at);
        }
      }
    }
    for (String volume : images.keySet()) {
      putUnlessEmpty(found.volumes, volume, lostIn(volumes, volume));
    }
    for (String root : List.of("/buckets", "/other")) {
      ObjectVersions api = fs.objects(root).versions();
      long bucket = fs.resolve(root + "/b").attr().inode();
      for (ObjectReply.Item item : api.list(bucket, "dir/key", "", "", Long.MAX_VALUE, 100)) {
        String id = ObjectVersion.parse(item.node().xattr(ObjectVersion.XATTR)).name();
        try (ObjectStore.Opened opened = api.open("b", item.key(), id, List.of())) {
          if (!read(opened.reader(), ByteBuffer.allocate((int) opened.reader().size())).isEmpty()) {
            found.objects.add(root + " b " + item.key() + " " + id);
          }
        }
      }
    }
    return found;
  }

  private static void putUnlessEmpty(Map<String, List<Range>> map, String key, List<Range> ranges) {
    if (!ranges.isEmpty()) {
      map.put(key, ranges);
    }
  }

  private void readWithLimitedCredentials(Losses found) throws IOException {
    PeerIdentity client = PeerIdentity.of("limited", IdentityRole.CLIENT);
    try (AshlarFileSystem user = cluster.connect(cluster.issue(client.withPath("/d")));
        AshlarFileSystem guest = cluster.connect(cluster.issue(client.withVolume("v")))) {
      for (String path : files.keySet()) {
        if (path.startsWith("/d/")) {
          assertEquals(found.files.getOrDefault(path, List.of()), read(user, path), path);
        }
      }
      VolumeService own = new VolumeService(guest, RealWorld.INSTANCE, "guest", Duration.ZERO);
      assertEquals(found.volumes.getOrDefault("v", List.of()), lostIn(own, "v"));
    }
  }

  private Shell.Result run(String... arguments) {
    return cluster.run(
        Stream.concat(
                Stream.of(arguments),
                Stream.of("--credentials", fs.credentials().directory().toString()))
            .toArray(String[]::new));
  }

  private Losses fsck(String... options) throws IOException {
    Shell.Result result =
        run(Stream.concat(Stream.of("fsck", "--json"), Stream.of(options)).toArray(String[]::new));
    assertTrue(result.out().startsWith("{"), result.err());
    Map<?, ?> report = JSON.std.mapFrom(result.out());
    Losses listed = new Losses();
    for (Map<?, ?> file : objects(report.get("damaged"))) {
      // The test knows the shared files of the store by the names of the origin.
      Stream.concat(Stream.of(file.get("path")), ((List<?>) file.get("snapshots")).stream())
          .forEach(path -> listed.files.put(sharedName(path.toString()), ranges(file)));
      if (file.get("object") instanceof Map<?, ?> object) {
        String root = "/" + file.get("path").toString().split("/", -1)[1];
        listed.objects.add(
            "%s %s %s %s"
                .formatted(root, object.get("bucket"), object.get("key"), object.get("versionId")));
      }
    }
    for (Map<?, ?> volume : objects(report.get("volumes"))) {
      putUnlessEmpty(listed.volumes, volume.get("name").toString(), ranges(volume));
    }
    for (Map<?, ?> problem : objects(report.get("problems"))) {
      if (problem.get("kind").equals("LOST")) {
        assertTrue(
            listed.files.containsKey(sharedName(problem.get("path").toString())),
            problem.toString());
      }
    }
    return listed;
  }

  /** Throws the first differences, which a wait reports if it times out. */
  private static boolean requireEqual(Losses expected, Losses actual) {
    List<String> differences = new ArrayList<>();
    for (Function<Losses, Map<String, List<Range>>> part :
        List.<Function<Losses, Map<String, List<Range>>>>of(Losses::files, Losses::volumes)) {
      Map<String, List<Range>> a = part.apply(expected);
      Map<String, List<Range>> b = part.apply(actual);
      Stream.concat(a.keySet().stream(), b.keySet().stream())
          .distinct()
          .filter(name -> !Objects.equals(a.get(name), b.get(name)))
          .limit(3)
          .forEach(name -> differences.add(name + " has " + b.get(name) + " for " + a.get(name)));
    }
    if (!expected.equals(actual)) {
      throw new IllegalStateException("The lists differ: " + differences);
    }
    return true;
  }

  private String sharedName(String path) {
    return files.containsKey(path) ? path : path.replace("/c@.", "/v@.");
  }

  private static List<Range> ranges(Map<?, ?> entry) {
    return objects(entry.get("lost")).stream()
        .map(r ->
            new Range(
                ((Number) r.get("offset")).longValue(),
                ((Number) r.get("offset")).longValue() + ((Number) r.get("length")).longValue()))
        .toList();
  }

  private static List<Map<?, ?>> objects(Object array) {
    return ((List<?>) array).stream().<Map<?, ?>>map(element -> (Map<?, ?>) element).toList();
  }

  private void checkText(Losses found) {
    Shell.Result result = run("fsck");
    Set<String> named = new TreeSet<>();
    result
        .out()
        .lines()
        .forEach(line -> {
          if (line.startsWith("lost: ")) {
            named.add(line.split(": ", -1)[1]);
          } else if (line.startsWith("  also in ")) {
            named.add(line.substring("  also in ".length()));
          }
        });
    assertEquals(
        found.files.keySet().stream().filter(path -> !VolumeLosses.describes(path)).toList(),
        List.copyOf(named));
    found.volumes.forEach((name, lost) ->
        assertTrue(
            result
                .out()
                .contains("volume " + name + ": volume bytes " + lost.getFirst().start() + " to "),
            name));
    assertEquals(1, result.exit());
  }

  /** Each lost piece of a volume has the same bytes in its image as the chunk had. */
  private void checkPieces() throws IOException {
    PrintStream nowhere = new PrintStream(OutputStream.nullOutputStream(), false, UTF_8);
    Terminal terminal =
        new Terminal(
            InputStream.nullInputStream(),
            nowhere,
            Channels.newChannel(nowhere),
            nowhere,
            false,
            false,
            Map.of());
    try (ClusterFsck blocks = new ClusterFsck(fs);
        Progress progress = Progress.start("fsck", terminal);
        Fsck fsck = new Fsck(blocks, progress, _ -> {})) {
      Map<Long, ByteBuffer> chunks = new HashMap<>();
      VolumeLossLocator locator = new VolumeLossLocator();
      for (DamagedFile file : fsck.run("/", null, false).damaged()) {
        byte[] content = files.get(sharedName(file.path()));
        for (LostPiece piece : file.pieces()) {
          chunks
              .computeIfAbsent(piece.chunk(), _ -> ByteBuffer.allocate(2 << 20))
              .put((int) piece.chunkOffset(), content, (int) piece.offset(), (int) piece.length());
        }
      }
      for (String volume : images.keySet()) {
        List<LostPiece> pieces = new ArrayList<>();
        var _ =
            Calls.attempt(
                () -> locator.pieces(fs, volume, fsck::lostRanges, pieces::add),
                ErrorCode.DATA_LOST);
        // A volume that has lost footers may show data that it had overwritten.
        if (locator.locate(fs, volume, fsck::lostRanges).detail().isEmpty()) {
          for (LostPiece piece : pieces) {
            assertEquals(
                chunks.get(piece.chunk()).slice((int) piece.chunkOffset(), (int) piece.length()),
                ByteBuffer.wrap(images.get(volume), (int) piece.offset(), (int) piece.length()),
                volume + " " + piece);
          }
        }
      }
    }
  }

  private void checkGet(Losses found, Path local) throws IOException {
    Shell.Result result = run("get", "-r", "--skip-errors", "/d", local.toString());
    Set<String> expected = new TreeSet<>();
    for (String path : files.keySet()) {
      if (path.startsWith("/d/") && !path.startsWith("/d/.snapshots/")) {
        List<Range> lost = found.files.getOrDefault(path, List.of());
        assertArrayEquals(
            withZeros(files.get(path), lost),
            Files.readAllBytes(local.resolve(path.substring(1))),
            path);
        lost.forEach(
            r -> expected.add("lost: " + path + ": bytes " + r.start() + " to " + r.end()));
      }
    }
    assertEquals(
        List.copyOf(expected),
        result.err().lines().filter(line -> line.startsWith("lost: ")).sorted().toList());
    assertEquals(expected.isEmpty() ? 0 : 1, result.exit());
  }
}
