package dev.ashlar.client.internal.session;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.CommitFiles;
import dev.ashlar.protocol.message.CommitFiles.Name;
import java.util.stream.Collectors;

/** Helpers for the target names of commits. */
public final class Names {
  private Names() {}

  /** A name as messages show it. */
  public static String describe(Name name) {
    String path =
        name.directories().stream().map(directory -> directory + "/").collect(Collectors.joining());
    return "'" + path + name.name() + "' in directory " + name.parent();
  }

  /** An upper bound on the bytes that are freed by replacing the file with this name. */
  public static long replacedBytes(MasterClient masters, Name name) throws AshlarException {
    if (name.condition().equals(CommitFiles.Condition.ABSENT)) {
      return 0;
    }
    try {
      long directory = name.parent();
      for (String child : name.directories()) {
        directory = masters.lookup(directory, child).inode();
      }
      Attr old = masters.lookup(directory, name.name());
      return old.links() == 1 ? old.size() : 0;
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.NOT_FOUND && e.code() != ErrorCode.NOT_DIRECTORY) {
        throw e;
      }
      return 0;
    }
  }

  /** The deepest directory of a name that exists now, from which a new file inherits. */
  public static long existingDirectory(MasterClient masters, Name name) throws AshlarException {
    long directory = name.parent();
    try {
      for (String child : name.directories()) {
        directory = masters.lookup(directory, child).inode();
      }
    } catch (AshlarException e) {
      if (e.code() != ErrorCode.NOT_FOUND) {
        throw e;
      }
    }
    return directory;
  }
}
