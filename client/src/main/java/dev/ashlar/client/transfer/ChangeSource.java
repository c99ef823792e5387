package dev.ashlar.client.transfer;

import java.io.IOException;

/** The stored records of one transfer, such as a stream. */
public interface ChangeSource {
  /** The first record. */
  Change.Header header();

  /** Passes all records after the header to a sink. */
  void transferTo(ChangeSink sink) throws IOException;

  /** Shows a sink as many records as can be read ahead, without consuming them. */
  void preview(ChangeSink sink) throws IOException;
}
