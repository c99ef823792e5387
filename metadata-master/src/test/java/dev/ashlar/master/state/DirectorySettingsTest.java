package dev.ashlar.master.state;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.master.state.attribute.Attributes;
import dev.ashlar.master.store.MemoryStore;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.access.Caller;
import dev.ashlar.protocol.message.Attr;
import dev.ashlar.protocol.message.Command;
import dev.ashlar.protocol.message.Message;
import dev.ashlar.protocol.message.PosixCommand;
import dev.ashlar.protocol.message.TreeCommand;
import dev.ashlar.protocol.security.IdentityRole;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Removing a directory removes its settings, so it needs the right to change them. */
class DirectorySettingsTest {
  private static final long SENDER = 7;
  private static final int OWNER = 1000;

  private final StateFixture w = new StateFixture(new MemoryStore(), "rs-2-1").withGroup();

  @ParameterizedTest
  @CsvSource({
    "quota, 0, ADMIN, true",
    "quota, 0, CLIENT, false",
    "quota, 1000, CLIENT, false",
    "schedule, 0, CLIENT, true",
    "schedule, 1000, CLIENT, false",
    "policy, 0, CLIENT, true",
    "policy, 1000, CLIENT, true",
    "policy, 1001, CLIENT, false",
    "nothing, 1001, CLIENT, true"
  })
  void removingOrReplacingADirectoryNeedsTheRightToItsSettings(
      String setting, int uid, IdentityRole role, boolean allowed) {
    long parent = StateFixture.attr(w.ask(new Command.Mkdir(Attr.ROOT, "p", 0777, 0, 0))).inode();
    w.identify(SENDER, new Caller("sender", uid, uid, "/", ""), role);
    w.open(SENDER);
    for (Command removal :
        List.of(
            new Command.Rmdir(parent, "d0"),
            new Command.Rename(parent, "new1", parent, "d1", false, false),
            new PosixCommand.RenameWithWhiteout(
                new Command.Rename(parent, "new2", parent, "d2", false, false), 0, 0))) {
      int n = removal instanceof Command.Rmdir ? 0 : removal instanceof Command.Rename ? 1 : 2;
      w.mkdir(parent, "new" + n);
      long directory =
          StateFixture.attr(w.ask(new Command.Mkdir(parent, "d" + n, 0777, OWNER, 0))).inode();
      StateFixture.done(w.ask(configure(setting, directory)));
      Message reply = w.client(SENDER, removal);
      if (allowed) {
        StateFixture.done(reply);
      } else {
        StateFixture.refused(ErrorCode.PERMISSION, reply);
      }
      assertEquals(!allowed, w.exists(directory));
    }
  }

  private static Command configure(String setting, long directory) {
    return switch (setting) {
      case "quota" -> new TreeCommand.SetQuota(directory, 1, 0);
      case "schedule" -> new TreeCommand.SetSchedule(directory, "", 60_000, 1);
      default ->
          new Command.SetXattr(
              directory,
              setting.equals("policy") ? Attributes.POLICY : "user.a",
              "mirror-2".getBytes(UTF_8),
              false,
              false);
    };
  }
}
