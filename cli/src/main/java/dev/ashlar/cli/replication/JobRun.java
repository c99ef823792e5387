package dev.ashlar.cli.replication;

import dev.ashlar.client.AshlarFileSystem;
import java.io.IOException;

/** One run of {@code ashlar replicate}, for a job with one member or with several. */
interface JobRun {
  /** Repeats the rounds of this run, and counts them. */
  RoundLoop loop();

  /** Fails if the source is missing or a cluster cannot be used. Stores a job that has a name. */
  void prepareService(AshlarFileSystem here, AshlarFileSystem there) throws IOException;

  /** Does what the command line says. */
  void run(AshlarFileSystem here, AshlarFileSystem there) throws IOException, InterruptedException;

  /** Ends the job at one site, because the other is gone. */
  void endAlone(AshlarFileSystem fs) throws IOException;
}
