package dev.ashlar.cli;

import dev.ashlar.protocol.FileNames;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/** Prints text as UTF-8, and a file name that is not UTF-8 as its original bytes. */
public final class NameOutput extends PrintStream {
  public NameOutput(OutputStream out) {
    super(out, false, StandardCharsets.UTF_8);
  }

  /** The other methods that print text call this one. */
  @Override
  public void print(@Nullable String text) {
    writeBytes(FileNames.toBytes(String.valueOf(text)));
  }
}
