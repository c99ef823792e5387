package dev.ashlar.protocol.message;

import dev.ashlar.protocol.ErrorCode;
import dev.ashlar.protocol.codec.DecodeException;
import dev.ashlar.protocol.codec.Tag;
import dev.ashlar.protocol.message.AdminRequest.AddMaster;
import dev.ashlar.protocol.message.AdminRequest.ChangeDisk;
import dev.ashlar.protocol.message.AdminRequest.ChangeServer;
import dev.ashlar.protocol.message.AdminRequest.DiskChange;
import dev.ashlar.protocol.message.AdminRequest.RemoveMaster;
import dev.ashlar.protocol.message.AdminRequest.ReplaceMaster;
import dev.ashlar.protocol.message.AdminRequest.ServerChange;
import dev.ashlar.protocol.message.AdminRequest.SetDefaultPolicy;
import dev.ashlar.protocol.message.AdminRequest.TransferLeadership;
import dev.ashlar.protocol.message.AdminRequest.WriteSnapshot;
import dev.ashlar.protocol.message.MasterRequest.Submit;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/**
 * The forms that some requests have in the previous release. {@link Messages} turns them into the
 * present ones, so no handler sees them. The next release retires their tags. They would be in the
 * package {@code previous} if a sealed interface could have members there.
 */
public sealed interface PreviousRequest extends Message {
  MasterRequest present() throws DecodeException;

  /** Returns the form of a request that the masters of both releases understand. */
  static Message of(MasterRequest request) {
    return switch (request) {
      case Submit m when m.s3() != null -> new SubmitForKey(m.s3().key(), m.s3().bucket(), m);
      case Submit m when m.routine() -> new SubmitRoutine(m);
      case ChangeServer m when m.host() == null ->
          Administer.change("server-", m.change(), m.server(), m.maintenanceMs(), m.force());
      case ChangeDisk m -> Administer.change("disk-", m.change(), m.disk(), 0, m.force());
      case SetDefaultPolicy m -> new Administer("default-policy", List.of(m.policy()));
      case WriteSnapshot _ -> new Administer("snapshot", List.of());
      case TransferLeadership m -> new Administer("transfer", List.of(m.master()));
      case AddMaster m ->
          new Administer("add-master", List.of(m.name(), m.raftAddress(), m.clientAddress()));
      case RemoveMaster m -> new Administer("remove-master", List.of(m.name()));
      case ReplaceMaster m ->
          new Administer(
              "replace-master", List.of(m.old(), m.name(), m.raftAddress(), m.clientAddress()));
      default -> request;
    };
  }

  @Tag(5300)
  record SubmitForKey(String key, String bucket, Submit submit) implements PreviousRequest {
    @Override
    public MasterRequest present() {
      return submit.forS3(new MasterRequest.S3Origin(key, bucket));
    }
  }

  @Tag(7400)
  record SubmitRoutine(Submit submit) implements PreviousRequest {
    @Override
    public MasterRequest present() {
      return submit.asRoutine();
    }
  }

  /** An {@link AdminRequest} in words. */
  @Tag(115)
  record Administer(String action, List<String> arguments) implements PreviousRequest {
    private static Administer change(
        String prefix, Enum<?> change, String target, long maintenanceMs, boolean force) {
      List<String> words = new ArrayList<>(List.of(target));
      if (change == ServerChange.MAINTENANCE) {
        words.add(Long.toString(maintenanceMs));
      }
      if (force) {
        words.add("force");
      }
      return new Administer(prefix + change.name().toLowerCase(Locale.ROOT), words);
    }

    @Override
    public MasterRequest present() throws DecodeException {
      try {
        MasterRequest request = parse();
        if (of(request).equals(this)) { // else some argument was not understood
          return request;
        }
      } catch (IllegalArgumentException | IndexOutOfBoundsException e) {
        throw new DecodeException(ErrorCode.INVALID, refusal(), e);
      }
      throw new DecodeException(ErrorCode.INVALID, refusal());
    }

    private String refusal() {
      return "An unknown action, or wrong arguments for it";
    }

    private MasterRequest parse() {
      List<String> x = arguments;
      String change = action.substring(action.indexOf('-') + 1).toUpperCase(Locale.ROOT);
      return switch (action) {
        case "default-policy" -> new SetDefaultPolicy(x.get(0));
        case "snapshot" -> new WriteSnapshot();
        case "transfer" -> new TransferLeadership(x.get(0));
        case "add-master" -> new AddMaster(x.get(0), x.get(1), x.get(2));
        case "remove-master" -> new RemoveMaster(x.get(0));
        case "replace-master" -> new ReplaceMaster(x.get(0), x.get(1), x.get(2), x.get(3));
        case "server-maintenance" ->
            new ChangeServer(
                ServerChange.MAINTENANCE, x.get(0), x.size() > 2, Long.parseLong(x.get(1)), null);
        default ->
            action.startsWith("server-")
                ? new ChangeServer(ServerChange.valueOf(change), x.get(0), x.size() > 1, 0, null)
                : new ChangeDisk(DiskChange.valueOf(change), x.get(0), x.size() > 1);
      };
    }
  }
}
