package dev.ashlar.launcher.completion;

import org.apache.commons.cli.Option;

/** What an operand or an option's value names. It follows from the placeholder in the help. */
enum ValueKind {
  NONE,
  LOCAL_FILE,
  PATH,
  DIRECTORY,
  /** A path in the cluster if the cluster has a match, and otherwise a local file. */
  PATH_OR_LOCAL_FILE,
  /** A path in the cluster if it is marked with a colon, and otherwise a local file. */
  MARKED_PATH_OR_LOCAL_FILE,
  DIRECTORY_SNAPSHOT,
  VOLUME,
  /** A volume and an @, after which the user types the name of a new snapshot. */
  NEW_VOLUME_SNAPSHOT,
  VOLUME_SNAPSHOT,
  VOLUME_OR_SNAPSHOT,
  DISK,
  SERVER,
  MASTER,
  /** A value of {@code risk --lose}. */
  LOSS,
  REPLICATION_JOB,
  S3_KEY,
  WARNING_CODE;

  /**
   * The kind of an operand.
   *
   * @param command the name of the command, and of its action
   * @param usage the usage line, which begins with that name
   */
  static ValueKind ofOperand(String command, String usage, int index) {
    return switch (command) {
      case "put" -> index == 0 ? LOCAL_FILE : PATH_OR_LOCAL_FILE;
      case "get" -> index == 0 ? PATH : MARKED_PATH_OR_LOCAL_FILE;
      case "sync" -> MARKED_PATH_OR_LOCAL_FILE;
      case "lock" -> index == 0 ? PATH : LOCAL_FILE;
      case "snapshot create" -> DIRECTORY;
      case "volume snapshot" -> NEW_VOLUME_SNAPSHOT;
      case "volume create", "masters add", "s3 key create", "s3 bucket create" -> NONE;
      case "volume import" -> index == 0 ? LOCAL_FILE : NONE;
      case "disk add", "disk erase" -> LOCAL_FILE;
      case "disk replace" -> index == 0 ? DISK : LOCAL_FILE;
      default ->
          ofPlaceholder(
              command.split(" ", 2)[0], placeholder(usage.substring(command.length()), index));
    };
  }

  /** Returns the placeholder of an operand without its brackets, or an empty string. */
  private static String placeholder(String arguments, int index) {
    String operands = arguments.lines().findFirst().orElse("");
    for (int depth = 0; depth < 2; depth++) {
      operands = operands.replaceAll("\\[-[^\\[\\]]*](\\.\\.\\.)?", "");
    }
    String[] words = operands.split("[ |][-<>|]", 2)[0].strip().split(" +", -1);
    int i = 0;
    while (i < index && i < words.length && !words[i].contains("...")) {
      i++;
    }
    return i < words.length ? words[i].replace("...", "").replaceFirst("^\\[(.*)]$", "$1") : "";
  }

  private static ValueKind ofPlaceholder(String command, String placeholder) {
    return switch (placeholder) {
      case "REMOTE", "SOURCE", "TARGET", "PATH" -> PATH;
      case "LOCAL", "FILE", "IMAGE", "MOUNTPOINT", "CA" -> LOCAL_FILE;
      case "DIR" -> command.equals("security") ? LOCAL_FILE : DIRECTORY;
      case "DIR@NAME", "DIR@OLD" -> DIRECTORY_SNAPSHOT;
      case "NAME@SNAP", "NAME@OLD", "NAME@NEW" -> VOLUME_SNAPSHOT;
      case "NAME[@SNAP]", "NAME|DEVICE" -> VOLUME_OR_SNAPSHOT;
      case "DISK", "DISK|SERVER" -> DISK;
      case "CODE" -> WARNING_CODE;
      case "NAME", "OLD" ->
          switch (command) {
            case "volume" -> VOLUME;
            case "server", "leave" -> SERVER;
            case "masters" -> MASTER;
            case "replication" -> REPLICATION_JOB;
            case "s3" -> S3_KEY;
            default -> NONE;
          };
      default -> NONE;
    };
  }

  static ValueKind ofOption(Option option) {
    return switch (String.valueOf(option.getLongOpt())) {
      case "volume" -> VOLUME;
      case "master" -> MASTER;
      case "job" -> REPLICATION_JOB;
      case "lose" -> LOSS;
      case "path", "root" -> DIRECTORY;
      case "while" -> PATH;
      default ->
          String.valueOf(option.getArgName()).matches("D|DIR(\\[.*)?|DISK|FILE|PATH|PROGRAM")
              ? LOCAL_FILE
              : NONE;
    };
  }
}
