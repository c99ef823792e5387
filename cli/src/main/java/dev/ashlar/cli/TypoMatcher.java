package dev.ashlar.cli;

import java.util.Comparator;
import java.util.stream.Stream;

/** Finds the word that a user may have meant. */
public final class TypoMatcher {
  private TypoMatcher() {}

  /** Returns "; did you mean 'NAME'?" with the closest name, or nothing if none is similar. */
  public static String hint(String word, Stream<String> names) {
    return names
        .filter(name -> isSimilar(name, word))
        .min(Comparator.comparingInt(name -> distance(name, word)))
        .map(name -> "; did you mean '" + name + "'?")
        .orElse("");
  }

  private static boolean isSimilar(String a, String b) {
    return a.startsWith(b) && b.length() >= 2
        || distance(a, b) <= (Math.max(a.length(), b.length()) > 4 ? 2 : 1);
  }

  /** Returns the edit distance, in which swapping two neighbours is one edit. */
  private static int distance(String a, String b) {
    int[][] edits = new int[a.length() + 1][b.length() + 1];
    for (int i = 0; i <= a.length(); i++) {
      for (int j = 0; j <= b.length(); j++) {
        if (i == 0 || j == 0) {
          edits[i][j] = i + j;
          continue;
        }
        int replaced = edits[i - 1][j - 1] + (a.charAt(i - 1) == b.charAt(j - 1) ? 0 : 1);
        edits[i][j] = Math.min(replaced, 1 + Math.min(edits[i - 1][j], edits[i][j - 1]));
        if (i > 1
            && j > 1
            && a.charAt(i - 1) == b.charAt(j - 2)
            && a.charAt(i - 2) == b.charAt(j - 1)) {
          edits[i][j] = Math.min(edits[i][j], edits[i - 2][j - 2] + 1);
        }
      }
    }
    return edits[a.length()][b.length()];
  }
}
