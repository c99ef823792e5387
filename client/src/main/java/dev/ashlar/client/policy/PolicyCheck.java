package dev.ashlar.client.policy;

import dev.ashlar.client.AshlarFileSystem;
import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.MonitorReply;

/** Refuses a policy that cannot be placed, because it would make the files unwritable. */
public final class PolicyCheck {
  private PolicyCheck() {}

  public static void requireEnoughDisks(AshlarFileSystem fs, Policy policy) throws AshlarException {
    MonitorReply.Ssds ssds = fs.admin().ssds();
    String kind = policy.ssd() ? "SSDs" : ssds.isEmpty() ? "disks" : "hard disks";
    long disks =
        fs.admin().status().disks().stream()
            .filter(d -> ssds.contains(d.id()) == policy.ssd())
            .filter(d -> d.state().equals("up") || d.state().equals("full"))
            .count();
    if (disks < policy.width()) {
      throw new AshlarException(
          ErrorCode.INVALID,
          "Policy %s needs %d %s, but the cluster has %d in service: add %3$s or choose a narrower policy"
              .formatted(policy, policy.width(), kind, disks));
    }
  }
}
