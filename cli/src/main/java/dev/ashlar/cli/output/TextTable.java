package dev.ashlar.cli.output;

import dev.ashlar.cli.Terminal;
import java.io.PrintStream;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;

/** Rows of text, printed in left-aligned columns. Control characters are escaped. */
public final class TextTable {
  private TextTable() {}

  public static void print(PrintStream out, List<String> head, List<List<String>> rows) {
    List<List<String>> all =
        Stream.concat(Stream.of(head), rows.stream())
            .map(row -> row.stream().map(Terminal::harmless).toList())
            .toList();
    int[] width = new int[head.size()];
    Arrays.setAll(width, c -> all.stream().mapToInt(row -> row.get(c).length()).max().orElse(0));
    for (List<String> cells : all) {
      StringBuilder line = new StringBuilder();
      for (int c = 0; c < width.length; c++) {
        line.append(cells.get(c)).repeat(' ', width[c] - cells.get(c).length() + 2);
      }
      out.println(line.toString().stripTrailing());
    }
  }
}
