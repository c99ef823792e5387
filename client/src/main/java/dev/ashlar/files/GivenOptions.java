package dev.ashlar.files;

import dev.ashlar.files.FileOption.Kind;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** The checked options of one call. */
record GivenOptions(List<FileOption> given) {
  static GivenOptions of(String operation, FileOption[] given, Kind... allowed) {
    for (FileOption option : given) {
      if (!List.of(allowed).contains(option.kind())) {
        throw new IllegalArgumentException(
            "%s does not take the option %s, only %s"
                .formatted(operation, option, Stream.of(allowed).map(kind -> kind.label).toList()));
      }
    }
    return new GivenOptions(List.of(given));
  }

  boolean has(Kind kind) {
    return !all(kind, Object.class).isEmpty();
  }

  boolean followsLinks() {
    return !has(Kind.NOFOLLOW_LINKS);
  }

  <T> Optional<T> get(Kind kind, Class<T> type) {
    return all(kind, type).reversed().stream().findFirst();
  }

  <T> List<T> all(Kind kind, Class<T> type) {
    return given.stream()
        .filter(option -> option.kind() == kind)
        .map(option -> type.cast(option.value()))
        .toList();
  }
}
