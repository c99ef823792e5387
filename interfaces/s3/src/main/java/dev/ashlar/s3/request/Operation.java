package dev.ashlar.s3.request;

import java.io.IOException;

/** Answers one kind of request. */
@FunctionalInterface
public interface Operation {
  void run(Call call) throws IOException;
}
