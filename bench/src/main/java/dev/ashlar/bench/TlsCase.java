package dev.ashlar.bench;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.NullMarked;

/** Runs the put and get cases on a plain and then on a secure cluster, and compares the medians. */
@NullMarked
final class TlsCase {
  static final String NAME = "tls";

  private TlsCase() {}

  static void run(Settings settings, Path source, Consumer<Result> out) throws IOException {

    List<Result> plain = measure(settings, false, source, out);
    List<Result> secure = measure(settings, true, source, out);
    for (String name : plain.stream().map(Result::name).distinct().toList()) {
      double plainRate = medianRate(plain, name);
      double secureRate = medianRate(secure, name);
      out.accept(
          Result.of(name)
              .with("plain-MB/s", plainRate)
              .with("tls-MB/s", secureRate)
              .with("kept-%", 100 * secureRate / plainRate));
    }
  }

  private static List<Result> measure(
      Settings settings, boolean secure, Path source, Consumer<Result> out) throws IOException {
    List<Result> results = new ArrayList<>();
    Consumer<Result> record =
        result -> {
          results.add(result);
          out.accept(new Result((secure ? "tls: " : "plain: ") + result.name(), result.figures()));
        };
    try (BenchCluster cluster =
        BenchCluster.start(settings, secure ? List.of("--secure") : List.of())) {
      BasicCases cases = new BasicCases(settings, cluster, record, source);
      cases.put();
      cases.get();
    }
    return results;
  }

  private static double medianRate(List<Result> results, String name) {
    double[] rates =
        results.stream()
            .filter(result -> result.name().equals(name))
            .mapToDouble(result -> result.figure("MB/s"))
            .sorted()
            .toArray();
    return (rates[(rates.length - 1) / 2] + rates[rates.length / 2]) / 2;
  }
}
