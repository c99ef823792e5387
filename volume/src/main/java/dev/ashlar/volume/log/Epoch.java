package dev.ashlar.volume.log;

/**
 * One state of a volume in its store. It has a number that grows with time, and lies on a line: a
 * history without branches, which is named by the number of its first epoch.
 *
 * @param id the line and the number, as they are stored
 */
public record Epoch(long id) implements Comparable<Epoch> {
  /** The ancestor of all epochs, which has no data. */
  public static final Epoch EMPTY = new Epoch(0);

  public static Epoch of(int line, int number) {
    return new Epoch((long) line << Integer.SIZE | number);
  }

  public int line() {
    return (int) (id >>> Integer.SIZE);
  }

  public int number() {
    return (int) id;
  }

  public boolean isEmpty() {
    return id == 0;
  }

  @Override
  public int compareTo(Epoch other) {
    return Long.compare(id, other.id);
  }

  @Override
  public String toString() {
    return line() + "/" + number();
  }
}
