package dev.ashlar.s3.objects;

import dev.ashlar.s3.request.Call;
import dev.ashlar.s3.rules.LifecycleRule;
import dev.ashlar.s3.settings.Expirations;
import dev.ashlar.s3.storage.Storage;
import dev.ashlar.s3.wire.Request;
import java.io.IOException;
import java.util.List;

/** PutObject. */
public record Puts(Storage storage, Expirations expirations) {

  public void put(Call call) throws IOException {
    Request request = call.request();
    IncomingData.prepare(call, null);
    Metadata metadata = Metadata.of(request);
    Target target = new Target(storage, call);
    List<LifecycleRule> rules = expirations.rules(target.bucket()); // cannot fail a stored object
    target.put(call, metadata).addTo(call.response().headers());
    Expirations.describe(
        call, rules, call.response().objectBytes(), metadata.tags(), _ -> storage.clock().millis());
    call.response().send(200);
  }
}
