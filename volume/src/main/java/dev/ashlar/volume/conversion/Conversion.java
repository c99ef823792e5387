package dev.ashlar.volume.conversion;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.NodeType;
import dev.ashlar.protocol.Plural;
import dev.ashlar.protocol.SnapshotNames;
import dev.ashlar.protocol.internal.concurrent.Deadline;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.internal.volume.VolumeFiles;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import dev.ashlar.protocol.message.StoreCommand;
import dev.ashlar.protocol.message.StoreFileRow;
import dev.ashlar.protocol.message.StoreRow;
import dev.ashlar.protocol.message.VolumeLabel;
import dev.ashlar.protocol.message.VolumeReply;
import dev.ashlar.protocol.message.VolumeRow;
import dev.ashlar.protocol.message.VolumeSnapshotRow;
import dev.ashlar.volume.catalog.Catalog;
import dev.ashlar.volume.catalog.VolumeRef;
import dev.ashlar.volume.lifecycle.Expiry;
import dev.ashlar.volume.migration.OldLink;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Gatherers;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Gives rows to the volumes and stores that have none. It copies no data, and finds out from the
 * rows where to resume. For one thread.
 *
 * <p>A store gets its rows first, but is maintained only once all of its volumes have theirs.
 */
public final class Conversion {
  private static final Logger LOG = LoggerFactory.getLogger(Conversion.class);

  /** For strays that stay, such as the links that a gateway of 0.7.0 still reads. */
  private static final Duration RECHECK = Duration.ofSeconds(30);

  /** After that many, the cause is taken to be lasting. */
  private static final int MAX_RACES = 5;

  private final Catalog catalog;
  private final Map<String, Exception> failures = new TreeMap<>();

  /** By subject, how often a command seems to have come between. */
  private final Map<String, Integer> races = new HashMap<>();

  private long seenStrays;
  private long seenVersion;
  private @Nullable Deadline recheck;
  private boolean awaitsTime;

  public Conversion(Catalog catalog) {
    this.catalog = catalog;
  }

  /** The volumes that could not be converted at the last attempt. */
  public Map<String, Exception> failures() {
    return Collections.unmodifiableMap(failures);
  }

  /** Returns whether it has changed any row, or should try again at once. */
  public boolean round(VolumeReply.Directory directory, List<VolumeReply.Store> stores)
      throws AshlarException {
    if (directory.suspended()) {
      return Calls.attempt(
          () -> catalog.run(new StoreCommand.DropSuspendedRows()), ErrorCode.CONFLICT);
    }
    if (directory.strays() == 0 && stores.stream().noneMatch(Conversion::isIncomplete)) {
      failures.clear();
      races.clear();
      seenStrays = 0;
      return false;
    }
    boolean due =
        recheck == null
            || directory.strays() != seenStrays
            || (recheck.expired() && (awaitsTime || directory.version() != seenVersion));
    if (!due) {
      return false;
    }
    boolean changed = new Pass().run();
    seenStrays = directory.strays();
    seenVersion = directory.version();
    recheck = changed ? null : new Deadline(catalog.world, RECHECK);
    return changed;
  }

  private static boolean isIncomplete(VolumeReply.Store store) {
    return store.row().state() == StoreRow.State.FROM_LABELS
        || store.row().state() == StoreRow.State.FROM_LINKS;
  }

  /** One attempt at everything. */
  private final class Pass {
    private final List<VolumeReply.Volume> volumes = catalog.rows().volumes();
    private final List<VolumeReply.Store> stores = catalog.stores();
    private final Strays strays = Strays.list(catalog, volumes, stores);
    private final Map<Long, StoreRow.State> states =
        stores.stream()
            .collect(Collectors.toMap(store -> store.row().id(), store -> store.row().state()));

    /** The stores of which a volume still lacks its rows. */
    private final Set<Long> waiting = new HashSet<>();

    /** The names whose snapshots have been dealt with. */
    private final Set<String> handled = new HashSet<>();

    private boolean changed;

    Pass() throws AshlarException {}

    boolean run() throws AshlarException {
      failures.clear();
      Labels labels =
          Labels.read(
              catalog.volumeDirectory(),
              strays,
              Stream.concat(
                      strays.storeFiles().stream().map(MasterReply.Entry::attr),
                      stores.stream()
                          .filter(store -> store.row().state() == StoreRow.State.FROM_LABELS)
                          .flatMap(store -> store.files().stream())
                          .map(VolumeReply.StoreFile::file))
                  .toList());
      List<StoreFileRow> labelled =
          strays.storeFiles().stream().flatMap(entry -> labels.storeFile(entry).stream()).toList();
      List<StoreFileRow> linked =
          strays.links().values().stream()
              .flatMap(List::stream)
              .map(link -> link.target().row())
              .distinct()
              .toList();
      if (labelled.isEmpty() && !states.containsValue(StoreRow.State.FROM_LABELS)) {
        dropForgedLabels(labels);
      }
      adoptStores(StoreRow.State.FROM_LABELS, labelled);
      adoptStores(StoreRow.State.FROM_LINKS, linked);
      adoptVolumes(labels);
      for (Map.Entry<Long, StoreRow.State> store : states.entrySet()) {
        if (!waiting.contains(store.getKey())
            && (store.getValue() == StoreRow.State.FROM_LABELS
                || store.getValue() == StoreRow.State.FROM_LINKS)) {
          catalog.run(
              new StoreCommand.AdoptStore(
                  new StoreRow(store.getKey(), StoreRow.State.READY), List.of()));
          changed = true;
        }
      }
      awaitsTime = !failures.isEmpty() || !strays.leftovers().isEmpty();
      if (!changed && failures.isEmpty()) {
        tidy();
      }
      return changed;
    }

    /**
     * Before this level, credentials for one volume could give its files labels that name the
     * states of others. Such labels go before any store gets the names by which they would reach
     * it. So a directory with a labelled store has none, and in any other no true label needs a
     * store.
     */
    private void dropForgedLabels(Labels labels) throws AshlarException {
      for (MasterReply.Entry entry : strays.allLogs()) {
        long file = entry.attr().inode();
        if (labels.byInode().containsKey(file)
            && (labels.namesStore(file)
                || !strays.linksOf(VolumeFiles.volumeOf(entry.name())).isEmpty())) {
          labels.byInode().remove(file);
          Calls.attempt(
              () -> catalog.fs.removexattr(file, VolumeLabel.ATTRIBUTE),
              ErrorCode.NOT_FOUND,
              ErrorCode.NO_ATTRIBUTE);
        }
      }
    }

    /** The older volumes come first, so that a clone finds the row of its origin. */
    private void adoptVolumes(Labels labels) throws AshlarException {
      attempt("the clones", labelledStores(), () -> labels.renameOrigins(catalog.fs));
      Map<String, Long> ages = new HashMap<>();
      strays
          .logs()
          .forEach((name, log) -> {
            VolumeRow row = labels.volume(log);
            ages.put(name, row != null ? row.id() : strays.birthOf(name));
          });
      for (Map.Entry<String, Attr> log :
          strays.logs().entrySet().stream()
              .sorted(Map.Entry.comparingByKey(Comparator.comparing(ages::get)))
              .toList()) {
        VolumeRow labelled = labels.volume(log.getValue());
        if (labelled != null && VolumeFiles.nameOf(labelled).equals(log.getKey())) {
          adoptLabelled(labels, labelled, log.getKey(), log.getValue());
        } else if (SnapshotNames.isValid(log.getKey())) {
          adoptOld(labels, log.getKey(), log.getValue());
        }
      }
      for (String name : strays.snapshots().keySet()) {
        if (SnapshotNames.isValid(name) && !handled.contains(name)) {
          adoptOld(labels, name, catalog.find(new VolumeRef(name, "")).orElse(null));
        }
      }
    }

    /** The stores whose states the labels may name. */
    private Set<Long> labelledStores() {
      return states.keySet().stream()
          .filter(id -> states.get(id) == StoreRow.State.FROM_LABELS)
          .collect(Collectors.toSet());
    }

    private void adoptStores(StoreRow.State state, List<StoreFileRow> files) {
      Set<Long> known =
          stores.stream()
              .flatMap(store -> store.files().stream())
              .map(file -> file.row().inode())
              .collect(Collectors.toSet());
      for (Map.Entry<Long, List<StoreFileRow>> store :
          files.stream()
              .filter(file -> !known.contains(file.inode()))
              .collect(
                  Collectors.groupingBy(StoreFileRow::store, TreeMap::new, Collectors.toList()))
              .entrySet()) {
        long id = store.getKey();
        if (states.getOrDefault(id, state) == state) {
          attempt(
              "a store of snapshots",
              Set.of(id),
              () -> {
                for (List<StoreFileRow> part :
                    store.getValue().stream()
                        .gather(Gatherers.windowFixed(StoreCommand.MAX_ITEMS))
                        .toList()) {
                  catalog.run(new StoreCommand.AdoptStore(new StoreRow(id, state), part));
                  states.put(id, state);
                  changed = true;
                }
              });
        }
      }
    }

    private void adoptLabelled(Labels labels, VolumeRow labelled, String name, Attr log) {
      Set<Long> trusted = labelledStores();
      List<MasterReply.Entry> snapshots = labels.snapshotsOf(labelled);
      snapshots.forEach(entry -> handled.add(VolumeFiles.volumeOf(entry.name())));
      attempt(
          "volume " + labelled.name(),
          trusted,
          () -> {
            if (waiting.contains(labelled.content().newest().store())
                && !trusted.contains(labelled.content().newest().store())) {
              throw new AshlarException(ErrorCode.CONFLICT, "Its store has not been converted");
            }
            if (labelled.state() == VolumeRow.State.LIVE
                || labelled.state() == VolumeRow.State.REMOVED) {
              adopt(labels.adopt(labelled, log.inode(), trusted));
            } else { // the command that it belongs to has stayed behind
              for (MasterReply.Entry entry :
                  Stream.concat(snapshots.stream(), Stream.of(new MasterReply.Entry(name, log)))
                      .toList()) {
                unlink(entry);
              }
            }
          });
    }

    private void adoptOld(Labels labels, String name, @Nullable Attr entry) {
      Attr log = entry != null && entry.nodeType() == NodeType.FILE ? entry : null;
      handled.add(name);
      // One command takes only so many snapshots, so labelled ones may be left.
      Map<Long, VolumeSnapshotRow> labelled =
          labels.rowsOf(strays.snapshotsOf(name), labelledStores());
      OldVolume volume = new OldVolume(catalog, strays, name, log, labelled);
      attempt(
          "volume " + name,
          volume.affectedStores(),
          () -> {
            Optional<StoreCommand.AdoptVolume> rows = volume.read();
            if (rows.isPresent() && entry != null && log == null) { // its snapshots need the name
              long directory = catalog.directory();
              catalog.fs.rename(
                  directory, name, directory, ".displaced-" + entry.inode(), true, false);
            }
            if (rows.isPresent()) {
              adopt(rows.get());
            }
          });
    }

    private void adopt(StoreCommand.AdoptVolume all) throws AshlarException {
      List<VolumeSnapshotRow> snapshots = all.snapshots();
      VolumeRow volume = all.volume();
      int done = 0;
      do {
        int end = Math.min(snapshots.size(), done + StoreCommand.MAX_ITEMS);
        catalog.run(
            new StoreCommand.AdoptVolume(volume, snapshots.subList(done, end), all.ownFiles()));
        changed = true;
        volume =
            volume.log() == 0
                ? volume.withLog(catalog.get(VolumeRef.of(volume)).inode(), volume.content())
                : volume;
        done = end;
      } while (done < snapshots.size());
      LOG.info(
          "Converted volume {} with {}", volume.name(), Plural.of(snapshots.size(), "snapshot"));
    }

    /** One volume must not hold up the others. */
    private void attempt(String subject, Set<Long> affected, Calls.Action<AshlarException> step) {
      try {
        step.run();
      } catch (AshlarException e) {
        waiting.addAll(affected);
        if ((e.reason() == ErrorReason.TARGET_CHANGED || e.code() == ErrorCode.NOT_FOUND)
            && races.merge(subject, 1, Integer::sum) <= MAX_RACES) {
          changed = true; // a command has come between
        } else {
          failures.put("the conversion of " + subject, e);
        }
      } catch (RuntimeException e) { // the writer of a volume chooses what is parsed here
        waiting.addAll(affected);
        failures.put("the conversion of " + subject, e);
      }
    }

    /** Removes the links that no gateway reads any more, and what killed commands have left. */
    private void tidy() throws AshlarException {
      Set<String> served =
          volumes.stream()
              .filter(volume -> volume.use().previousRelease())
              .map(volume -> volume.row().name())
              .collect(Collectors.toSet());
      Set<Long> known =
          stores.stream()
              .filter(store -> !isIncomplete(store))
              .flatMap(store -> store.files().stream())
              .map(file -> file.row().inode())
              .collect(Collectors.toSet());
      for (OldLink link : strays.links().values().stream().flatMap(List::stream).toList()) {
        if (!served.contains(link.volume()) && known.contains(link.target().row().inode())) {
          unlink(new MasterReply.Entry(link.name(), link.target().file()));
        }
      }
      Instant now = strays.leftovers().isEmpty() ? Instant.EPOCH : catalog.fs.admin().trustedTime();
      for (MasterReply.Entry entry : strays.leftovers()) {
        if (entry.attr().nodeType() == NodeType.FILE
            && (VolumeFiles.isReserved(entry.name())
                || new Expiry(catalog).isAbandoned(entry.attr(), now))
            && Calls.orElse(
                () -> catalog.fs.leaseHolder(entry.attr().inode()).isEmpty(),
                false,
                ErrorCode.NOT_FOUND)) {
          unlink(entry);
        }
      }
    }

    private void unlink(MasterReply.Entry entry) throws AshlarException {
      long directory = catalog.directory();
      Calls.attempt(
          () ->
              catalog
                  .fs
                  .guard()
                  .named(directory, entry.name(), entry.attr().inode())
                  .run(() -> catalog.fs.unlink(directory, entry.name())),
          ErrorCode.CONFLICT,
          ErrorCode.PERMISSION,
          ErrorCode.NOT_FOUND);
    }
  }
}
