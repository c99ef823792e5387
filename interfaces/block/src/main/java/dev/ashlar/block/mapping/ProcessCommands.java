package dev.ashlar.block.mapping;

import dev.ashlar.cli.process.JavaCommand;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** The command lines that start the two processes of a {@link MappingSet}. */
final class ProcessCommands {
  static final String SUPERVISOR = "mapping-supervisor";
  static final String GATEWAY = "mapping-gateway";
  private static final JavaCommand.Memory SUPERVISOR_MEMORY = new JavaCommand.Memory(256, 8, 1024);

  private ProcessCommands() {}

  /**
   * @param saved the settings of the set, and then its log file
   */
  static List<String> supervisor(MappingSet set, List<String> saved) {
    return withSmallHeaps(
        JavaCommand.server(
            JavaCommand.Kind.MASTER, SUPERVISOR_MEMORY, arguments(SUPERVISOR, set, saved)));
  }

  static List<String> gateway(MappingSet set, MappingSettings settings) {
    int heapMib = Math.max(1024, (int) (4 * settings.memoryBytes() >> 20));
    return withSmallHeaps(
        JavaCommand.gateway(
            new JavaCommand.Memory(heapMib, 32, 1024),
            arguments(GATEWAY, set, settings.arguments())));
  }

  /** Makes glibc return freed buffers to the system, as bin/ashlar does for other gateways. */
  private static List<String> withSmallHeaps(List<String> command) {
    return Stream.concat(
            Stream.of("env", "MALLOC_ARENA_MAX=2", "MALLOC_MMAP_THRESHOLD_=131072"),
            command.stream())
        .toList();
  }

  private static List<String> arguments(String command, MappingSet set, List<String> settings) {
    List<String> arguments = new ArrayList<>(List.of(command, set.directory().toString()));
    arguments.addAll(settings);
    return arguments;
  }
}
