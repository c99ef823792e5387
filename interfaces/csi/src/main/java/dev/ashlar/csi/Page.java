package dev.ashlar.csi;

import dev.ashlar.csi.v1.ListRequest;
import io.grpc.Status;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * A page of a table.
 *
 * @param nextToken empty on the last page
 */
record Page<T>(List<T> items, String nextToken) {
  private static final String TOKEN = "after:";
  private static final int KEYS_PER_REQUEST = 500;

  /** Describes a record, or leaves it out. */
  @FunctionalInterface
  interface Reader<T> {
    Optional<T> read(String key) throws IOException;
  }

  static <T> Page<T> of(Records table, ListRequest request, Reader<T> reader) throws IOException {
    String token = request.getStartingToken();
    if (request.getMaxEntries() < 0) {
      throw Refusals.invalid("The number of entries is negative");
    }
    if (!token.isEmpty() && !token.matches(TOKEN + "[\\w.-]{1,64}")) {
      throw Refusals.of(Status.ABORTED, "The token is invalid: list from the start");
    }
    List<T> items = new ArrayList<>();
    String after = token.isEmpty() ? "" : token.substring(TOKEN.length());
    List<String> keys;
    do {
      keys = table.keys(after, KEYS_PER_REQUEST);
      for (String key : keys) {
        Optional<T> item = reader.read(key);
        if (item.isPresent() && !items.isEmpty() && items.size() == request.getMaxEntries()) {
          return new Page<>(items, TOKEN + after);
        }
        item.ifPresent(items::add);
        after = key;
      }
    } while (!keys.isEmpty());
    return new Page<>(items, "");
  }
}
