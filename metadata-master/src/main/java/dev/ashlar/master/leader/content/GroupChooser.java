package dev.ashlar.master.leader.content;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.Policy;
import dev.ashlar.protocol.message.ExtentCommand.Allocation;

/** Chooses one placement group per chunk; with {@code mayWait} it creates groups if needed. */
public interface GroupChooser {
  long[] groups(Policy policy, Allocation allocation, boolean mayWait) throws AshlarException;
}
