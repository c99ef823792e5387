package dev.ashlar.cli.files;

import dev.ashlar.cli.ClusterOptions;
import dev.ashlar.cli.CommandOptions;
import dev.ashlar.cli.DescribedCommand;
import dev.ashlar.cli.FailedException;
import dev.ashlar.cli.Invocation;
import dev.ashlar.cli.UsageException;
import dev.ashlar.cli.remote.Connection;
import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.AttrChange;
import dev.ashlar.client.Paths;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.FileType;
import java.io.IOException;
import java.util.List;
import org.apache.commons.cli.Options;

/** chmod and chown: set the permissions or the owner of files and directories. */
public abstract class AttributeCommand extends DescribedCommand {
  AttributeCommand(String usage, String summary, String example) {
    super(
        usage,
        summary,
        "Does not follow a symbolic link that is the last name. Use a mount to change whole trees.\n",
        example);
  }

  /** Parses the first operand. */
  abstract AttrChange parse(String text) throws UsageException;

  @Override
  public Options options() {
    return ClusterOptions.all();
  }

  @Override
  public int run(Invocation in) throws UsageException, IOException {
    List<String> operands = in.operands(2, Integer.MAX_VALUE, arguments());
    AttrChange change = parse(operands.getFirst());
    List<String> paths = CommandOptions.remotes(operands.subList(1, operands.size()));
    try (Connection connection = Connection.open(in)) {
      OperandRunner each = new OperandRunner(in, name());
      for (String path : paths) {
        each.run(path, () -> apply(connection.fs(), path, change));
      }
      return each.exitCode();
    }
  }

  private static void apply(AshlarFileSystem fs, String path, AttrChange change)
      throws IOException {
    Attr attr = fs.resolve(Paths.normalize(path), false).attr();
    if (attr.type() == FileType.SYMLINK && (change.mask() & Command.SetAttr.MODE) != 0) {
      throw new FailedException(path + " is a symbolic link, which has no mode: name its target");
    }
    fs.setattr(attr.inode(), change);
  }

  public static final class Chmod extends AttributeCommand {
    public Chmod() {
      super(
          "chmod MODE REMOTE...",
          "set the permissions of files and directories",
          "ashlar chmod 700 /home/alice");
    }

    @Override
    AttrChange parse(String text) throws UsageException {
      if (!text.matches("0?[0-7]{1,4}")) {
        throw new UsageException("MODE must be octal, such as 644 or 1777, not '" + text + "'");
      }
      return AttrChange.NONE.mode(Integer.parseInt(text, 8));
    }
  }

  public static final class Chown extends AttributeCommand {
    private static final long MAX_ID = 0xffff_fffeL;

    public Chown() {
      super(
          "chown [UID][:GID] REMOTE...",
          "set the owner of files and directories",
          "ashlar chown 1000:1000 /home/alice");
    }

    @Override
    AttrChange parse(String text) throws UsageException {
      String[] ids = text.split(":", 2);
      AttrChange change = text.startsWith(":") ? AttrChange.NONE : AttrChange.NONE.uid(id(ids[0]));
      return ids.length == 1 ? change : change.gid(id(ids[1]));
    }

    private static int id(String text) throws UsageException {
      if (!text.matches("[0-9]{1,10}") || Long.parseLong(text) > MAX_ID) {
        throw new UsageException(
            "A uid or gid must be a number from 0 to " + MAX_ID + ", not '" + text + "'");
      }
      return Integer.parseUnsignedInt(text);
    }
  }
}
