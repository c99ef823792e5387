package dev.ashlar.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.client.internal.read.ExtentPage;
import dev.ashlar.client.internal.read.StripedReader;
import dev.ashlar.client.internal.session.ClientServices;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.ExtentReply;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.protocol.message.ObjectRequest;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;

/** The steps that requests for objects and for their versions share. */
record ObjectSteps(ClientServices services) {
  /** Opens the object that was found, if it is a file. */
  ObjectStore.Opened opened(String key, ObjectReply.Found found) throws AshlarException {
    ExtentReply.Extents first = found.extents();
    return new ObjectStore.Opened(
        found,
        first == null
            ? null
            : new PinnedFileReader(StripedReader.open(services, key, ExtentPage.of(first, 0))));
  }

  /** Fetches pages until there are {@code limit} items, or no more. */
  List<ObjectReply.Item> list(
      BiFunction<byte[], Integer, ObjectRequest> request, String after, int limit)
      throws AshlarException {
    List<ObjectReply.Item> items = new ArrayList<>();
    byte[] from = (after + '\0').getBytes(UTF_8);
    while (from != null && items.size() < limit) {
      int wanted = Math.min(limit - items.size(), ObjectRequest.MAX_ITEMS);
      ObjectReply.Page page =
          services.masters().query(request.apply(from, wanted), ObjectReply.Page.class);
      for (ObjectReply.Item item : page.items()) {
        boolean repeated = item.node() == null && !items.isEmpty() && item.equals(items.getLast());
        if (!repeated && items.size() < limit) {
          items.add(item);
        }
      }

      from = page.next();
    }
    return items;
  }

  static CommitFiles.Condition condition(@Nullable Attr expected) {
    return expected == null
        ? CommitFiles.Condition.ANY
        : new CommitFiles.Condition(expected.inode(), expected.version());
  }
}
