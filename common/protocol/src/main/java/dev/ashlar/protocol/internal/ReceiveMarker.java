package dev.ashlar.protocol.internal;

/** The snapshot that a directory or volume has while a transfer into it is unfinished. */
public final class ReceiveMarker {
  public static final String NAME = "receive-in-progress";

  private ReceiveMarker() {}
}
