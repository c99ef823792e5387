package dev.ashlar.cli.files;

import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.cli.remote.Destination;
import dev.ashlar.cli.remote.FileCommand;
import dev.ashlar.cli.remote.Place;
import dev.ashlar.cli.remote.RemoteFiles;
import dev.ashlar.cli.transfer.Targets;
import dev.ashlar.client.Paths;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.MasterReply;
import java.io.IOException;
import java.util.List;
import org.apache.commons.cli.Options;

/** {@code ashlar mv}: renames or moves files and directories. */
public final class MvCommand extends FileCommand {
  public MvCommand() {
    super(
        "mv [-n] SOURCE... TARGET",
        "rename files and directories, or move them into a directory",
        "Each move is atomic, including the replacement of an existing file.",
        "ashlar mv /docs/draft.txt /docs/final.txt",
        "ashlar mv /a /b /archive");
  }

  @Override
  public Options options() {
    return ClusterOptions.all()
        .addOption("n", "no-clobber", false, "fail rather than replace an existing file");
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException {
    List<String> operands =
        CommandOptions.remotes(
            in.operands(2, Integer.MAX_VALUE, "at least one SOURCE and then TARGET"));
    List<String> sources = operands.subList(0, operands.size() - 1);
    try (Connection connection = Connection.open(in)) {
      Destination to = Destination.of(connection.files(), operands.getLast(), false);
      CommandOptions.requireDirectory(sources, operands.getLast(), to.directory() != null);
      Targets targets =
          new Targets(sources.stream().map(Paths::normalize).map(Paths::name).toList());
      OperandRunner each = new OperandRunner(in, name());
      for (String source : sources) {
        each.run(source, () -> move(connection.files(), source, to, targets, in.has("n")));
      }
      return each.exitCode();
    }
  }

  static void move(
      RemoteFiles files, String source, Destination to, Targets targets, boolean noReplace)
      throws IOException {
    MasterReply.Resolved from =
        files.resolve(Paths.normalize(source), Paths.meansDirectory(source));
    if (from.name().isEmpty()) {
      throw new FailedException("The root directory cannot be moved");
    }
    if (Paths.meansDirectory(source) && !from.attr().isDirectory()) {
      throw new FailedException(source + " is not a directory");
    }
    if (to.place() != null && to.mustBeDirectory() && !from.attr().isDirectory()) {
      throw new FailedException("There is no directory " + to.place().path());
    }
    Place place = to.forSource(files, from.name());
    if (place.holds(files, source, from.attr())) {
      throw new FailedException(source + " and " + place.path() + " are the same file");
    }
    if (place.existing() != null && place.existing().isDirectory() && !from.attr().isDirectory()) {
      throw new FailedException(place.path() + " is a directory and cannot be overwritten");
    }
    if (place.existing() != null && !place.existing().isDirectory() && from.attr().isDirectory()) {
      throw new FailedException(place.path() + " is not a directory and cannot be replaced by one");
    }
    files.protectVolumes(from.parent(), from.name());
    files.protectVolumes(place.parent(), place.name());
    if (!from.attr().isDirectory()) {
      targets.take(place);
    }
    Attr old = place.existing();
    files.whileNamed(
        from.parent(),
        from.name(),
        from.attr().inode(),
        () ->
            files.whileNamed(
                place.parent(),
                place.name(),
                old == null ? 0 : old.inode(),
                () ->
                    files.rename(
                        from.parent(), from.name(), place.parent(), place.name(), noReplace)));
  }
}
