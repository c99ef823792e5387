package dev.ashlar.files;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.client.policy.PolicyCheck;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.internal.errors.Calls;
import dev.ashlar.protocol.message.Attr;
import java.io.IOException;
import java.nio.file.Path;

/** Reads and changes the redundancy policies of files and directories. */
final class PathPolicies {
  /** The extended attribute that holds the policy of a directory. */
  private static final String XATTR = "ashlar.policy";

  private PathPolicies() {}

  static String effective(Session session, Path path) throws IOException {
    AshlarFileSystem client = session.client();
    Attr start = session.provider().attr(path, true);
    return session.call(
        path,
        () -> {
          Attr at = start;
          while (at.policy().isEmpty() && at.inode() != Attr.ROOT) {
            at = client.lookup(at.inode(), "..");
          }
          return at.policy().isEmpty() ? client.statfs().policy() : at.policy();
        });
  }

  static void set(Session session, Path path, Policy policy) throws IOException {
    Attr attr = session.provider().attr(path, true);
    session.run(path, () -> PolicyCheck.requireEnoughDisks(session.client(), policy));
    if (attr.isDirectory()) {
      store(session, path, attr.inode(), policy.toString());
    } else {
      var _ = session.call(path, () -> session.client().setPolicy(attr.inode(), policy.toString()));
    }
  }

  static void store(Session session, Path path, long directory, String policy) throws IOException {
    session.run(
        path,
        () -> session.client().setxattr(directory, XATTR, policy.getBytes(UTF_8), false, false));
  }

  static boolean remove(Session session, Path directory) throws IOException {
    long inode = session.provider().directory(directory);
    return session.call(
        directory,
        () ->
            Calls.attempt(
                () -> session.client().removexattr(inode, XATTR), ErrorCode.NO_ATTRIBUTE));
  }
}
