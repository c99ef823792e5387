package dev.ashlar.master.state.log;

/**
 * The commands that a cluster without clients logs too. No disk is woken for them, by the archive
 * or for a stamp, so a recovery may lose the latest ones. That does no harm: a lost reading of the
 * clock of locks can only prolong a lock, and the leader repeats the others.
 */
public final class RoutineCommands {
  private RoutineCommands() {}

  public static boolean isRoutine(LogCommand command) {
    return command instanceof LogCommand.Tick
        || command instanceof LogCommand.AppendTimeSeries
        || command instanceof LogCommand.AddTokenKey
        || command instanceof LogCommand.ComputeDigests
        || command instanceof AccessCommand.NoteCredentials
        || (command instanceof ContentLogCommand.EndLocks locks && locks.due().isEmpty());
  }
}
