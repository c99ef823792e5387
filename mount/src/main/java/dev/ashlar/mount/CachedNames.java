package dev.ashlar.mount;

import dev.ashlar.protocol.message.NodeRequest.Link;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.SequencedMap;
import java.util.SequencedSet;
import java.util.Set;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.NullMarked;

/**
 * The names that the kernel may be using without asking again. Thread-safe.
 *
 * <p>An operation checks the names that lead to its inode. If another client has changed one, the
 * operation is refused with ESTALE, and the kernel repeats it once with every name of its path
 * looked up again. That path may start below the stale name, so a name refuses each thread only
 * once.
 */
@NullMarked
final class CachedNames {
  /** Outlasts the kernel's cache, by the time that a request may take to arrive. */
  private static final long KEEP_NS = 2 * Inodes.TTL.toNanos();

  /** The repeated call caches no names, because a second ESTALE would reach the program. */
  private static final long RETRY_NS = 50_000_000;

  private static final int MAX_NAMES = 65_536;
  private static final int MAX_NAMES_PER_INODE = 8;

  private record Key(long parent, String name) {}

  private static final class Name {
    final Link link;
    final long learnedNs;
    Set<Integer> refused = Set.of();

    Name(Link link, long learnedNs) {
      this.link = link;
      this.learnedNs = learnedNs;
    }

    Key key() {
      return new Key(link.parent(), link.name());
    }
  }

  private final LongSupplier clock;
  private final SequencedSet<Name> byAge = new LinkedHashSet<>();
  private final Map<Key, Name> byKey = new HashMap<>();

  /** Includes replaced names, which a call in progress may have used. */
  private final Map<Long, List<Name>> byInode = new HashMap<>();

  private final SequencedMap<Integer, Long> refusedNs = new LinkedHashMap<>();

  /** The names that the kernel has got at any time. It may still have them, although expired. */
  private final SequencedSet<Key> given = new LinkedHashSet<>();

  CachedNames(LongSupplier clock) {
    this.clock = clock;
  }

  /** Notes a name for the kernel, and returns whether it may cache it. */
  synchronized boolean add(Link link, int thread, boolean cacheable) {
    long nowNs = expire();
    Key key = new Key(link.parent(), link.name());
    given.addLast(key);
    if (given.size() > MAX_NAMES) {
      given.removeFirst();
    }
    Name old = byKey.get(key);
    boolean same = old != null && old.link.equals(link);
    boolean room =
        same || (byAge.size() < MAX_NAMES && of(link.inode()).size() < MAX_NAMES_PER_INODE);
    if (!cacheable || !room || refusedNs.containsKey(thread)) {
      return false;
    }
    if (old != null && same) {
      forget(old);
    }
    insert(new Name(link, nowNs));
    return true;
  }

  private void insert(Name name) {
    byAge.add(name);
    byKey.put(name.key(), name);
    byInode.computeIfAbsent(name.link.inode(), _ -> new ArrayList<>(1)).add(name);
  }

  private void forget(Name name) {
    byAge.remove(name);
    byKey.remove(name.key(), name);
    byInode.computeIfPresent(
        name.link.inode(), (_, names) -> names.remove(name) && names.isEmpty() ? null : names);
  }

  private List<Name> of(long inode) {
    return byInode.getOrDefault(inode, List.of());
  }

  /** Returns the time. */
  private long expire() {
    long nowNs = clock.getAsLong();
    while (!byAge.isEmpty() && nowNs - byAge.getFirst().learnedNs > KEEP_NS) {
      forget(byAge.getFirst());
    }
    while (!refusedNs.isEmpty() && nowNs - refusedNs.firstEntry().getValue() > RETRY_NS) {
      refusedNs.pollFirstEntry();
    }
    return nowNs;
  }

  /** Whether the kernel may have had this name. After an error, it no longer has. */
  synchronized boolean takeGiven(long parent, String name) {
    return given.remove(new Key(parent, name));
  }

  /** Notes that this mount has removed a name, and returns its inode if the name was cached. */
  synchronized OptionalLong remove(long parent, String name) {
    Key key = new Key(parent, name);
    given.remove(key);
    Name old = byKey.get(key);
    if (old == null) {
      return OptionalLong.empty();
    }
    forget(old);
    return OptionalLong.of(old.link.inode());
  }

  /** The kernel moves a name together with its time to live. */
  synchronized void rename(
      long parent, String name, long newParent, String newName, boolean exchange) {
    OptionalLong source = remove(parent, name);
    OptionalLong target = remove(newParent, newName);
    long nowNs = expire();
    given.addLast(new Key(newParent, newName));
    source.ifPresent(inode -> insert(new Name(new Link(newParent, newName, inode), nowNs)));
    if (exchange) {
      given.addLast(new Key(parent, name));
      target.ifPresent(inode -> insert(new Name(new Link(parent, name, inode), nowNs)));
    }
  }

  /** The cached names of these inodes and of the directories above them. */
  synchronized List<Link> leadingTo(long... inodes) {
    var _ = expire();
    Set<Link> links = new LinkedHashSet<>();
    Deque<Long> next = new ArrayDeque<>();
    Arrays.stream(inodes).forEach(next::add);
    while (!next.isEmpty()) {
      for (Name name : of(next.remove())) {
        if (links.add(name.link)) {
          next.add(name.link.parent());
        }
      }
    }
    return List.copyOf(links);
  }

  synchronized List<Link> all() {
    var _ = expire();
    return byAge.stream().map(name -> name.link).toList();
  }

  /** Whether one of these stale names has yet to refuse a thread. */
  synchronized boolean wouldRefuse(List<Link> stale, int thread) {
    return find(stale).anyMatch(name -> !name.refused.contains(thread));
  }

  /** Like {@link #wouldRefuse}, and counts the refusal. */
  synchronized boolean refuse(List<Link> stale, int thread) {
    if (!wouldRefuse(stale, thread)) {
      return false;
    }
    find(stale)
        .forEach(name -> {
          if (name.refused.isEmpty()) {
            name.refused = new HashSet<>();
          }
          name.refused.add(thread);
        });
    refusedNs.putLast(thread, clock.getAsLong());
    return true;
  }

  private Stream<Name> find(List<Link> links) {
    return links.stream()
        .flatMap(link -> of(link.inode()).stream().filter(name -> name.link.equals(link)));
  }
}
