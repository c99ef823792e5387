package dev.ashlar.protocol.access;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.ashlar.protocol.Acl;
import java.util.List;
import org.junit.jupiter.api.Test;

final class ModesTest {
  private static byte[] acl(int namedUser, int group) {
    return new Acl(
            List.of(
                new Acl.Entry(1, 6, -1),
                new Acl.Entry(2, namedUser, 7),
                new Acl.Entry(4, group, -1),
                new Acl.Entry(16, 6, -1),
                new Acl.Entry(32, 0, -1)))
        .toBytes();
  }

  @Test
  void copyWithoutAnAclKeepsTheRightsThatAllEntriesShare() {
    assertEquals(0664, Modes.withoutAcl(0664, null));
    assertEquals(0644, Modes.withoutAcl(0664, acl(6, 4)), "the mask is not the group's right");
    assertEquals(0600, Modes.withoutAcl(0664, acl(0, 6)), "one user is shut out");
    assertEquals(01600, Modes.withoutAcl(01600, acl(6, 6)));
  }

  @Test
  void anotherGroupGetsTheRightsOfOtherUsers() {
    assertEquals(0600, Modes.withoutGroup(0660));
    assertEquals(01755, Modes.withoutGroup(01775));
  }
}
