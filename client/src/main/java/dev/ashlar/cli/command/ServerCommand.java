package dev.ashlar.cli.command;

import dev.ashlar.cli.Durations;
import dev.ashlar.cli.Sizes;
import dev.ashlar.protocol.message.Inventory;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.apache.commons.cli.Options;

/** server: lists chunk servers and takes them out of service. */
final class ServerCommand extends LifecycleCommand {
  @Override
  public String name() {
    return "server";
  }

  @Override
  public String summary() {
    return "list, drain, maintain or remove chunk servers";
  }

  @Override
  public String arguments() {
    return String.join("|", actions()) + " [NAME]";
  }

  @Override
  public String details() {
    return
"""
list              show each server's state and the progress of drains
drain NAME        move all its blocks to other servers, in the background
maintenance NAME  allow it to be away for a limited time without a rebuild
resume NAME       end maintenance or a drain, or undo a removal
remove NAME       forget a drained or dead server and its disks
An action that would make data unreadable is refused unless --force is given.
Drains and maintenance survive restarts, and every action can be repeated.
""";
  }

  @Override
  public List<String> examples() {
    return List.of(
        "bin/ashlar server maintenance server-2 --for 30m",
        "bin/ashlar server drain server-3 --wait");
  }

  @Override
  List<String> actions() {
    return List.of("list", "drain", "maintenance", "resume", "remove");
  }

  @Override
  List<?> entries(Inventory inventory) {
    return inventory.servers();
  }

  @Override
  List<String> columns() {
    return List.of(
        "server", "address", "domain", "state", "mode", "disks", "used", "size", "notes");
  }

  @Override
  public Options options() {
    return super.options()
        .addOption(
            CommandOptions.value(
                "for",
                "TIME",
                "maintenance: how long it lasts (default 1h or the time left; at most 30d)"));
  }

  @Override
  List<List<String>> rows(Inventory inventory) {
    return inventory.servers().stream().map(ServerCommand::row).toList();
  }

  private static List<String> row(Inventory.Server s) {
    String maintenance =
        s.maintenanceLeftMs() == 0
            ? ""
            : "maintenance ends in " + Durations.human(Duration.ofMillis(s.maintenanceLeftMs()));
    return List.of(
        s.name(),
        s.address(),
        s.domain(),
        s.state(),
        s.mode(),
        Integer.toString(s.disks()),
        Sizes.human(s.usedBytes()),
        Sizes.human(s.capacityBytes()),
        notes(progress(s.drain()), maintenance));
  }

  @Override
  Optional<Inventory.Drain> drainOf(Inventory inventory, String target) {
    return inventory.servers().stream()
        .filter(s -> s.name().equals(target))
        .findFirst()
        .map(Inventory.Server::drain);
  }
}
