package dev.ashlar.s3;

import java.io.IOException;

/** Answers one kind of request. */
@FunctionalInterface
interface Operation {
  void run(Call call) throws IOException;
}
