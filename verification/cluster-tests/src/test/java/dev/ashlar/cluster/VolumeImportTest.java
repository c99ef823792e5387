package dev.ashlar.cluster;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Imports of virtual disks and compressed images. */
@Tag("extended")
@ExtendWith(SharedCluster.class)
class VolumeImportTest {
  private static LocalCluster cluster;
  private VolumeRig rig;

  @BeforeAll
  static void startCluster(LocalCluster shared) throws IOException {
    VolumeRig.require(
        "qemu-utils, xz-utils, zstd, bzip2 and lz4", "type qemu-img xz zstd bzip2 lz4");
    cluster = shared;
  }

  @TempDir Path dir;

  @BeforeEach
  void createImage() throws IOException {
    rig = VolumeShell.rig(cluster, dir);
    rig.sh("seq 200000 > raw; truncate -s 9M raw; seq 100000 >> raw; truncate -s 16M raw");
  }

  @AfterEach
  void stopProcesses() {
    rig.close();
  }

  private void assertHoldsTheDisk(String volume) {
    rig.volume("export " + volume + " ./copy");
    rig.sh("cmp raw copy");
    assertTrue(rig.info(volume, "usedBytes") < 3 << 20);
  }

  @Test
  void virtualDisksAreConverted() {
    List<String> formats =
        List.of(
            "qcow2",
            "qcow2 -c",
            "qcow",
            "qed",
            "vmdk",
            "vmdk -o subformat=streamOptimized",
            "vhdx",
            "vdi",
            "vpc -o force_size",
            "vpc -o force_size,subformat=fixed",
            "parallels");
    for (int i = 0; i < formats.size(); i++) {
      rig.sh("rm -f image; qemu-img convert -f raw -O " + formats.get(i) + " raw image");
      String format = formats.get(i).split(" ", -1)[0];
      assertTrue(rig.volume("import ./image disk" + i).contains("from a " + format + " image"));
      assertHoldsTheDisk("disk" + i);
    }
  }

  @Test
  @Tag("slow")
  void compressedImagesAndStreamsAreUnpacked() throws IOException {
    for (String program : List.of("gzip", "xz", "lzma", "zstd", "bzip2", "lz4")) {
      rig.sh(program + " -1 < raw > image");
      rig.volume("import ./image " + program);
      assertHoldsTheDisk(program);
    }
    rig.sh(
        """
        qemu-img convert -f raw -O qcow2 raw disk
        xz -1 < disk | ./ashlar volume import - piped
        [ -z "$(ls -A tmp)" ]
        cp disk 'json:{a},b $(c)'; ./ashlar volume import 'json:{a},b $(c)' quoted
        """);
    assertHoldsTheDisk("piped");
    assertHoldsTheDisk("quoted");
    rig.tryVolume("import - bytes --format raw", Files.readAllBytes(dir.resolve("disk")))
        .mustSucceed();
    rig.volume("export --ambiguous bytes ./copy");
    rig.sh("cmp disk copy");
  }

  private void assertRefused(String script, String message) {
    rig.sh("rm -f image*; " + script);
    rig.volumeFails("import ./image refused", 1, message);
  }

  @Test
  void namesThatContradictTheContentAndForeignContainersAreRefused() {
    rig.sh(
        "qemu-img convert -f raw -O qcow2 raw a.raw; gzip -k a.raw; cp a.raw a.img; cp raw a.vmdk");
    rig.volumeFails("import ./a.raw refused", 1, "says raw, but its content looks like qcow2");
    rig.volumeFails("import ./a.raw.gz refused", 1, "says raw, but its content looks like qcow2");
    rig.volumeFails("import ./a.vmdk refused", 1, "says vmdk");
    rig.volume("import ./a.img open-name");
    assertTrue(rig.volume("import ./a.vmdk stated --format raw").contains("from a raw image"));
    assertRefused("printf 'VMA\\0\\0\\0\\0\\1' | gzip > image", "format vma");
    assertRefused("printf '\\xbe\\xba\\xfe\\xca\\0\\0\\0\\0' > image", "format sesparse");
  }

  @Test
  void exportAndImportNeverGiveAnotherDisk() {
    List<String> guests =
        List.of(
            "gzip < raw > image",
            "xz -1 < raw > image",
            "bzip2 -1 < raw > image",
            "qemu-img convert -f raw -O qcow2 raw image",
            "qemu-img convert -f raw -O vmdk raw image",
            "qemu-img convert -f raw -O vpc raw image");
    for (int i = 0; i < guests.size(); i++) {
      rig.sh("rm -f image; " + guests.get(i) + "; cp image exact; truncate -s 8M image");
      rig.volume("import ./image guest" + i + " --format raw");
      rig.volume("export guest" + i + " ./exported");
      rig.volumeFails("import ./exported refused", 1, "goes on after the end");
      rig.volume("import ./exact exact" + i + " --format raw");
      rig.volumeFails("export exact" + i + " -", 1, "--ambiguous");
    }
    rig.sh("qemu-img convert -f raw -O vpc -o subformat=fixed raw exact");
    rig.volume("import ./exact footer --format raw");
    rig.volumeFails("export footer ./exported", 1, "--ambiguous");
  }

  @Test
  void imagesThatNameOtherFilesAreRefused() {
    rig.sh("qemu-img convert -f raw -O vmdk raw base.vmdk");
    assertRefused("qemu-img create -f qcow2 -b $PWD/raw -F raw image", "backing file");
    assertRefused(
        "qemu-img create -f qcow2 -b $PWD/raw -F raw image1; gzip < image1 > image",
        "backing file");
    assertRefused("qemu-img create -f qed -b $PWD/raw -F raw image", "backing file");
    assertRefused("qemu-img create -f vmdk -b $PWD/base.vmdk -F vmdk image", "backing file");
    assertRefused(
        "qemu-img create -f qcow2 -o data_file=$PWD/image.data image 1M", "external data file");
    assertRefused("qemu-img create -f vmdk -o subformat=monolithicFlat image 1M", "extent files");
    assertRefused(
        "qemu-img create -f vmdk -o subformat=twoGbMaxExtentSparse image1 1M; mv image1-s001 image",
        "extent files");
    assertFalse(cluster.run("ls", "/.volumes").mustSucceed().out().contains("refused"));
  }

  @Test
  void damagedImagesAndArchivesAreRefused() {
    for (String format : List.of("qcow2", "vmdk", "vdi", "vhdx", "vpc", "qed", "qcow")) {
      assertRefused(
          "qemu-img convert -f raw -O "
              + format
              + " raw image; truncate -s $(($(stat -c %s image) * 2 / 3)) image",
          "image");
    }
    assertRefused(
        "qemu-img convert -f raw -O qcow2 raw image; truncate -s -20000 image", "truncated");
    assertRefused("gzip < raw > image; truncate -s -9 image", "gzip failed");
    assertRefused("tar czf image raw", "extract");
    rig.volumeFails("import ./raw refused --format qcow2", 1, "is raw, not qcow2");
    rig.volumeFails("import ./raw refused --format iso", 2, "--format");
    rig.mustFail(
        """
        qemu-img convert -f raw -O vdi raw disk
        mkdir bin; for tool in env bash sed readlink dirname find flock; do ln -s "$(command -v $tool)" bin; done
        PATH=$PWD/bin ./ashlar volume import disk refused
        """,
        "qemu-img convert -f vdi -O raw");
    assertFalse(cluster.run("ls", "/.volumes").mustSucceed().out().contains("refused"));
  }
}
