package dev.ashlar.volume.engine;

/**
 * Always empty.
 *
 * @deprecated the map shows what is fragmented; see {@link Volume#nextFragmented}
 */
@Deprecated
public final class FragmentedRanges {
  public long progress() {
    return 0;
  }

  public boolean isEmpty() {
    return true;
  }

  public void clear() {}

  public boolean wasReadSince(long ns) {
    return false;
  }
}
