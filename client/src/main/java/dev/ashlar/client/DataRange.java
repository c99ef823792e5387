package dev.ashlar.client;

/** A range of a file that holds data, as opposed to a hole. */
public record DataRange(long offset, long length) {
  /** The offset after the last byte. */
  public long end() {
    return offset + length;
  }
}
