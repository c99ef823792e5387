package dev.ashlar.protocol.message;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import java.io.IOException;
import java.util.HexFormat;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Machine-readable error reasons, and their compatibility with released versions. */
class TypedErrorTest {
  private static AshlarException received(Failure sent) throws DecodeException {
    return ((Failure) RecordCodec.decodeMessage(RecordCodec.encodeMessage(sent))).exception();
  }

  @Test
  void releasedClientsReadCodeAndText() throws DecodeException {
    byte[] bytes =
        RecordCodec.encodeMessage(
            new TypedError(ErrorCode.NOT_FOUND, "x", ErrorReason.NO_SUCH_INODE, "7"));
    assertEquals("01060501781001" + "37", HexFormat.of().formatHex(bytes));
    assertEquals(
        new ErrorReply(ErrorCode.NOT_FOUND, "x"), RecordCodec.decodeTagged(Message.class, bytes));
  }

  @Test
  void reasonDoesNotDependOnTheText() throws DecodeException {
    AshlarException reworded =
        received(new TypedError(ErrorCode.NO_SPACE, "/a: full", ErrorReason.QUOTA_EXCEEDED, ""));
    AshlarException wrapped = new AshlarException(reworded.code(), "put failed", reworded);
    assertEquals(ErrorReason.QUOTA_EXCEEDED, wrapped.reason());
    assertTrue(ErrorReason.QUOTA_EXCEEDED.isCauseOf(new IOException(wrapped)));
    TypedError lookalike =
        new TypedError(ErrorCode.NO_SPACE, ErrorReply.QUOTA_EXCEEDED, ErrorReason.NONE, "");
    assertEquals(ErrorReason.NONE, received(lookalike).reason());
  }

  @Test
  void unknownReasonReadsAsNone() throws DecodeException {
    assertEquals(ErrorReason.NONE, received(new TypedError(ErrorCode.RETRY, "", 99, "")).reason());
  }

  @Test
  void onlyTheRequestedInodeCountsAsMissing() {
    AshlarException e =
        new AshlarException(ErrorCode.NOT_FOUND, "", ErrorReason.NO_SUCH_INODE, "7");
    assertTrue(e.isMissing(7));
    assertFalse(e.isMissing(8));
    assertFalse(new AshlarException(ErrorCode.NOT_FOUND, "No such disk").isMissing(7));
  }

  @ParameterizedTest
  @CsvSource({
    "RETRY, A large change is being applied to inode 5, IN_PROGRESS, ''",
    "NO_SPACE, Disk quota exceeded: /a has 1 of its 1 bytes, QUOTA_EXCEEDED, ''",
    "PERMISSION, A snapshot is read-only: copy the files, READ_ONLY_SNAPSHOT, ''",
    "UNAVAILABLE, Writes are only possible with the narrower code rs-2-1: x, NARROW_CODE, rs-2-1",
    "CONFLICT, Chunk 12: only 1 good blocks, CHUNK_REJECTED, 12",
    "NOT_FOUND, inode 9: no such file or directory, NO_SUCH_INODE, 9",
    "NOT_FOUND, inode 9: no such file or directory: no such object, NO_SUCH_NAME, ''",
    "EXISTS, Disk quota exceeded: already exists, NONE, ''"
  })
  void messagesOfReleasedMastersKeepTheirMeaning(
      ErrorCode code, String text, ErrorReason reason, String argument) throws DecodeException {
    AshlarException e = received(new ErrorReply(code, text));
    assertEquals(reason, e.reason());
    assertEquals(argument, e.argument());
  }
}
