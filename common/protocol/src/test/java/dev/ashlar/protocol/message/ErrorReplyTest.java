package dev.ashlar.protocol.message;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.ErrorReason;
import dev.ashlar.protocol.codec.DecodeException;
import java.io.IOException;
import java.util.HexFormat;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The reasons of errors. */
class ErrorReplyTest {
  private static AshlarException received(ErrorReply sent) throws DecodeException {
    return ((ErrorReply) Messages.decode(Messages.encode(sent))).exception();
  }

  @Test
  void reasonIsEncodedOnlyIfOneWasGiven() throws DecodeException {
    byte[] bytes =
        Messages.encode(new ErrorReply(ErrorCode.NOT_FOUND, "x", ErrorReason.NO_SUCH_INODE, "7"));
    assertEquals("01060501781001" + "37", HexFormat.of().formatHex(bytes));
    assertEquals(
        "0103050178",
        HexFormat.of().formatHex(Messages.encode(new ErrorReply(ErrorCode.NOT_FOUND, "x"))));
    assertEquals(
        "01050501780200",
        HexFormat.of()
            .formatHex(
                Messages.encode(new ErrorReply(ErrorCode.NOT_FOUND, "x", ErrorReason.NONE, ""))));
  }

  @Test
  void reasonDoesNotDependOnTheText() throws DecodeException {
    AshlarException reworded =
        received(new ErrorReply(ErrorCode.NO_SPACE, "/a: full", ErrorReason.QUOTA_EXCEEDED, ""));
    AshlarException wrapped = new AshlarException(reworded.code(), "put failed", reworded);
    assertEquals(ErrorReason.QUOTA_EXCEEDED, wrapped.reason());
    assertTrue(AshlarException.hasReason(new IOException(wrapped), ErrorReason.QUOTA_EXCEEDED));
    ErrorReply lookalike =
        new ErrorReply(ErrorCode.NO_SPACE, ErrorReply.QUOTA_EXCEEDED, ErrorReason.NONE, "");
    assertEquals(ErrorReason.NONE, received(lookalike).reason());
  }

  @Test
  void unknownReasonReadsAsNone() throws DecodeException {
    assertEquals(ErrorReason.NONE, received(new ErrorReply(ErrorCode.RETRY, "", 99, "")).reason());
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
    "NOT_FOUND, inode 9: no such file or directory, NO_SUCH_INODE, 9",
    "NOT_FOUND, inode 9: no such file or directory: no such object, NO_SUCH_NAME, ''",
    "EXISTS, Disk quota exceeded: already exists, NONE, ''"
  })
  void previousReleaseSaysInItsMessageWhatIsMissing(
      ErrorCode code, String text, ErrorReason reason, String argument) throws DecodeException {
    AshlarException e = received(new ErrorReply(code, text));
    assertEquals(reason, e.reason());
    assertEquals(argument, e.argument());
  }
}
