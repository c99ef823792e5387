package dev.ashlar.cli.repair;

import dev.ashlar.cli.fsck.DamagedFile;
import dev.ashlar.cli.fsck.Fsck;
import dev.ashlar.cli.fsck.VolumeLoss;
import dev.ashlar.cli.fsck.VolumeLossLocator;
import dev.ashlar.cli.fsck.VolumeLosses;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.Snapshots;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.internal.damage.LostPiece;
import dev.ashlar.protocol.internal.errors.Calls;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/**
 * Lists the items that {@code ashlar repair} tries to heal, by pairing the damaged files and
 * volumes that {@link Fsck} has found with their good copies. The files are read from the scratch
 * space of that run each time. Not thread-safe.
 */
public final class Subjects {

  private final AshlarFileSystem fs;
  private final Fsck fsck;
  private final GoodCopies copies;
  private final List<DamagedFile> files;
  private final List<Subject> volumes = new ArrayList<>();

  /**
   * @param files the damaged files, without those of volumes
   */
  public Subjects(AshlarFileSystem fs, Fsck fsck, GoodCopies copies, List<DamagedFile> files) {
    this.fs = fs;
    this.fsck = fsck;
    this.copies = copies;
    this.files = files;
  }

  /**
   * Adds a volume or snapshot. Its map is read once, here.
   *
   * @return false if it has also lost parts of its map or log, which no image has
   */
  public boolean addVolume(VolumeLoss loss, VolumeLossLocator locator) throws IOException {
    List<LostPiece> pieces = fsck.newList(LostPiece.class);
    boolean mapped =
        Calls.attempt(
            () -> locator.pieces(fs, loss.name(), fsck::lostRanges, pieces::add),
            ErrorCode.DATA_LOST);
    long bytes = pieces.stream().mapToLong(LostPiece::length).sum();
    volumes.add(
        new Subject(
            "volume " + loss.name(),
            bytes,
            visitor -> pieces.forEach(p -> p.within(fsck.lostRanges(p.chunk())).forEach(visitor)),
            Original.ofVolume(fs, locator, loss),
            copies.ofVolume(loss.name())));
    return mapped && loss.lost().stream().mapToLong(VolumeLoss.Range::length).sum() <= bytes;
  }

  /** The bytes that the subjects lack now. Shared bytes count once. */
  long lostBytes() throws IOException {
    return fsck.distinctBytes(visitor -> forEach(subject -> subject.pieces().forEach(visitor)));
  }

  public void forEach(Snapshots.Visitor<Subject> visitor) throws IOException {
    for (DamagedFile file : files) {
      if (!VolumeLosses.describes(file.path())) {
        visitor.visit(
            new Subject(
                file.path(),
                file.lostBytes(),
                file.pieces()::forEach,
                Original.ofFile(fs, file),
                copiesOf(file)));
      }
    }
    for (Subject volume : volumes) {
      visitor.visit(volume);
    }
  }

  private List<GoodCopies.Opener> copiesOf(DamagedFile file) throws IOException {
    Set<String> paths = new LinkedHashSet<>();
    for (String path : file.paths()) {
      paths.add(OldVersions.outsideSnapshot(path));
      paths.add(OldVersions.livePath(path));
    }
    List<GoodCopies.Opener> found = new ArrayList<>();
    for (String path : paths) {
      found.addAll(copies.ofFile(path));
    }
    return found;
  }
}
