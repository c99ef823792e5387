package dev.ashlar.layering;

import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;

import com.tngtech.archunit.base.DescribedPredicate;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaMember;
import com.tngtech.archunit.core.domain.JavaModifier;
import com.tngtech.archunit.core.domain.properties.HasModifiers;
import com.tngtech.archunit.core.importer.ImportOption;
import com.tngtech.archunit.junit.AnalyzeClasses;
import com.tngtech.archunit.junit.ArchTag;
import com.tngtech.archunit.junit.ArchTest;
import com.tngtech.archunit.lang.ArchCondition;
import com.tngtech.archunit.lang.ArchRule;
import com.tngtech.archunit.lang.CompositeArchRule;
import com.tngtech.archunit.lang.syntax.ArchRuleDefinition;
import dev.ashlar.master.query.QueryFootprint;
import dev.ashlar.master.state.Declarations;
import dev.ashlar.master.state.Footprint;
import dev.ashlar.master.state.MetadataState;
import dev.ashlar.protocol.FileNames;
import java.lang.reflect.Executable;
import java.util.stream.Stream;

/**
 * Dependencies between modules and packages point one way (docs/develop/CONTRIBUTING.md). Think
 * twice before loosening a rule.
 */
@AnalyzeClasses(packages = "dev.ashlar", importOptions = ImportOption.DoNotIncludeTests.class)
@ArchTag("extended")
class LayeringTest {
  private static final String ERASURE = "dev.ashlar.erasure..";
  private static final String LINUX = "dev.ashlar.linux..";
  private static final String MAINTENANCE = "dev.ashlar.maintenance..";
  private static final String PROTOCOL = "dev.ashlar.protocol..";
  private static final String MASTER = "dev.ashlar.master..";
  private static final String MASTER_CORE = "dev.ashlar.master.[state|placement|healing|query]..";
  private static final String CHUNK_SERVER = "dev.ashlar.chunkserver..";
  private static final String CLIENT = "dev.ashlar.client..";
  private static final String VOLUME = "dev.ashlar.volume..";
  private static final String REPLICATION = "dev.ashlar.replication..";
  private static final String BLOCK = "dev.ashlar.block..";
  private static final String CLI = "dev.ashlar.cli..";
  private static final String LAUNCHER = "dev.ashlar.[launcher|host]..";
  private static final String SIMULATION = "dev.ashlar.simulation..";
  private static final String TORTURE = "dev.ashlar.torture..";
  private static final String CSI = "dev.ashlar.csi..";
  private static final String HADOOP = "dev.ashlar.hadoop..";

  @ArchTest
  static final ArchRule ERASURE_USES_NO_OTHER_MODULE =
      never(
          ERASURE,
          PROTOCOL,
          MASTER,
          CHUNK_SERVER,
          CLIENT,
          CLI,
          LAUNCHER,
          SIMULATION,
          TORTURE,
          "io.netty..");

  @ArchTest
  static final ArchRule HTTP_USES_NO_OTHER_MODULE = never("dev.ashlar.http..", PROTOCOL, CLIENT);

  @ArchTest static final ArchRule LINUX_USES_NO_OTHER_MODULE = never(LINUX, PROTOCOL, ERASURE);

  @ArchTest
  static final ArchRule ONLY_THE_LINUX_MODULE_LINKS_NATIVE_CODE =
      ArchRuleDefinition.noClasses()
          .that()
          .resideOutsideOfPackage(LINUX)
          .should()
          .dependOnClassesThat()
          .belongToAnyOf(java.lang.foreign.Linker.class);

  @ArchTest
  static final ArchRule MAINTENANCE_USES_ONLY_THE_PUBLIC_CLIENT =
      never(
          MAINTENANCE,
          MASTER_CORE,
          "dev.ashlar.master.[leader|raft|server]..",
          CHUNK_SERVER,
          LAUNCHER,
          "dev.ashlar.client.internal..");

  @ArchTest
  static final ArchRule PROTOCOL_USES_NO_OTHER_MODULE =
      never(PROTOCOL, ERASURE, MASTER, CHUNK_SERVER, CLIENT, CLI, LAUNCHER, SIMULATION, TORTURE);

  @ArchTest
  static final ArchRule MASTER_KNOWS_ONLY_PROTOCOL =
      never(MASTER, ERASURE, CHUNK_SERVER, CLIENT, CLI, LAUNCHER, SIMULATION, TORTURE);

  @ArchTest
  static final ArchRule CHUNK_SERVER_KNOWS_PROTOCOL_AND_ERASURE =
      never(CHUNK_SERVER, MASTER, CLIENT, CLI, LAUNCHER, SIMULATION, TORTURE);

  @ArchTest
  static final ArchRule CLIENT_KNOWS_PROTOCOL_AND_ERASURE =
      never(CLIENT, MASTER, CHUNK_SERVER, CLI, LAUNCHER, SIMULATION, TORTURE);

  /** The order of the modules is client, volume, replication, cli. */
  @ArchTest
  static final ArchRule LIBRARY_KNOWS_NO_MODULE_ABOVE_IT =
      never("dev.ashlar.[client|files]..", VOLUME, REPLICATION, CLI, "org.apache.commons.cli..");

  @ArchTest
  static final ArchRule VOLUMES_KNOW_NO_MODULE_ABOVE_THEM = never(VOLUME, REPLICATION, CLI, BLOCK);

  @ArchTest
  static final ArchRule REPLICATION_USES_ONLY_THE_PUBLIC_CLIENT =
      never(REPLICATION, CLI, MASTER, "dev.ashlar.client.internal..");

  /** The library's jar has no volumes. */
  @ArchTest
  static final ArchRule ONLY_JOBS_FOR_SITES_USE_VOLUMES =
      ArchRuleDefinition.noClasses()
          .that()
          .resideInAPackage(REPLICATION)
          .and()
          .resideOutsideOfPackage("dev.ashlar.replication.site")
          .should()
          .dependOnClassesThat()
          .resideInAPackage(VOLUME);

  @ArchTest
  static final ArchRule BLOCK_DEVICES_USE_ONLY_THE_PUBLIC_CLIENT =
      never(BLOCK, MASTER, CHUNK_SERVER, LAUNCHER, "dev.ashlar.client.internal..");

  @ArchTest
  static final ArchRule COMMAND_LINE_USES_NO_SERVER =
      never(CLI, MASTER, CHUNK_SERVER, LAUNCHER, SIMULATION, TORTURE);

  @ArchTest
  static final ArchRule TEST_TOOLS_ARE_NO_PART_OF_THE_PROGRAM =
      never(LAUNCHER, SIMULATION, TORTURE);

  @ArchTest
  static final ArchRule HOST_DOES_NOT_USE_THE_LAUNCHER =
      never("dev.ashlar.host..", "dev.ashlar.launcher..");

  @ArchTest static final ArchRule SIMULATION_DOES_NOT_USE_TORTURE = never(SIMULATION, TORTURE);

  /** Torture treats servers as black-box processes. */
  @ArchTest
  static final ArchRule TORTURE_IS_A_CLIENT = never(TORTURE, MASTER, CHUNK_SERVER, SIMULATION);

  /**
   * The state machine and the planners are deterministic: time, randomness, threads and files are
   * injected.
   */
  @ArchTest
  static final ArchRule MASTER_CORE_IS_PURE =
      never(
          MASTER_CORE,
          "dev.ashlar.master.leader..",
          "dev.ashlar.master.raft..",
          "dev.ashlar.master.server..",
          "org.apache.ratis..",
          "io.netty..",
          "java.net..",
          "java.nio.file..",
          "java.util.concurrent.atomic..",
          "java.util.concurrent.locks..");

  @ArchTest
  static final ArchRule MASTER_CORE_HAS_NO_CLOCK =
      ArchRuleDefinition.noClasses()
          .that()
          .resideInAPackage(MASTER_CORE)
          .should()
          .callMethod(System.class, "currentTimeMillis")
          .orShould()
          .callMethod(System.class, "nanoTime")
          .orShould()
          .callMethod(Math.class, "random")
          .orShould()
          .callConstructor(java.util.Random.class)
          .orShould()
          .dependOnClassesThat()
          .areAssignableTo(java.util.concurrent.Executor.class)
          .orShould()
          .dependOnClassesThat()
          .areAssignableTo(Thread.class);

  @ArchTest
  static final ArchRule VOLUMES_USE_ONLY_THE_PUBLIC_CLIENT =
      never("dev.ashlar.volume..", MASTER, CHUNK_SERVER, LAUNCHER, "dev.ashlar.client.internal..");

  @ArchTest
  static final ArchRule MOUNT_USES_ONLY_THE_PUBLIC_CLIENT =
      never("dev.ashlar.mount..", MASTER, CHUNK_SERVER, LAUNCHER, "dev.ashlar.client.internal..");

  @ArchTest
  static final ArchRule FUSE_PROTOCOL_KNOWS_NO_CLUSTER =
      ArchRuleDefinition.noClasses()
          .that()
          .resideInAPackage("dev.ashlar.mount.[fuse|linux]..")
          .should()
          .dependOnClassesThat(
              JavaClass.Predicates.resideInAnyPackage(CLIENT, PROTOCOL)
                  .and(DescribedPredicate.not(JavaClass.Predicates.equivalentTo(FileNames.class))));

  @ArchTest
  static final ArchRule VOLUME_ENGINE_KNOWS_NO_CLUSTER =
      never("dev.ashlar.volume.[log|map|engine]..", CLIENT, CLI, "java.net..", "java.nio.file..");

  @ArchTest
  static final ArchRule ONLY_THE_MONITOR_AND_S3_USE_HTTP =
      ArchRuleDefinition.noClasses()
          .that()
          .resideOutsideOfPackages("dev.ashlar.http..", "dev.ashlar.monitor..", "dev.ashlar.s3..")
          .should()
          .dependOnClassesThat()
          .resideInAPackage("io.netty.handler.codec.http..");

  @ArchTest
  static final ArchRule ONLY_THE_MONITOR_USES_PROMETHEUS =
      onlyUser("dev.ashlar.monitor..", "io.prometheus..");

  @ArchTest
  static final ArchRule S3_USES_ONLY_THE_PUBLIC_CLIENT =
      never("dev.ashlar.s3..", MASTER, CHUNK_SERVER, LAUNCHER, "dev.ashlar.client.internal..");

  @ArchTest
  static final ArchRule CSI_USES_NO_SERVER_AND_ONLY_THE_PUBLIC_CLIENT =
      never(
          CSI, MASTER, CHUNK_SERVER, LAUNCHER, SIMULATION, TORTURE, "dev.ashlar.client.internal..");

  /** Its jar has neither the command line nor the java.nio provider. */
  @ArchTest
  static final ArchRule HADOOP_USES_ONLY_THE_PUBLIC_CLIENT =
      never(
          HADOOP,
          MASTER,
          CHUNK_SERVER,
          CLI,
          LAUNCHER,
          SIMULATION,
          TORTURE,
          "dev.ashlar.[volume|replication|mount|s3|monitor|pki|lmdb|files]..",
          "dev.ashlar.client.[internal|nio]..");

  @ArchTest
  static final ArchRule ONLY_CSI_USES_CSI_AND_GRPC =
      onlyUser(CSI, CSI, "io.grpc..", "com.google.protobuf..");

  @ArchTest
  static final ArchRule ONLY_THE_CONNECTOR_USES_HADOOP =
      onlyUser(HADOOP, HADOOP, "org.apache.hadoop..");

  @ArchTest
  static final ArchRule ONLY_THE_CA_USES_BOUNCY_CASTLE =
      onlyUser("dev.ashlar.pki..", "org.bouncycastle..");

  /** A program that uses the operations by path needs no import of the protocol. */
  @ArchTest
  static final ArchRule OPERATIONS_BY_PATH_SHOW_ONLY_PLAIN_TYPES =
      ArchRuleDefinition.members()
          .that()
          .arePublic()
          .and()
          .areDeclaredInClassesThat(
              JavaClass.Predicates.resideInAPackage("dev.ashlar.files")
                  .and(HasModifiers.Predicates.modifier(JavaModifier.PUBLIC)))
          .should(
              ArchCondition.from(
                  DescribedPredicate.<JavaMember>describe(
                      "name no type of the protocol and no internal type",
                      member ->
                          !declaration(member).matches(".*(ashlar\\.protocol|\\.internal)\\..*"))));

  @ArchTest static final ArchRule NO_CYCLES = acyclic("dev.ashlar.(*)..");

  @ArchTest
  static final ArchRule CLIENT_INTERNALS_DO_NOT_USE_THE_API =
      never("dev.ashlar.client.internal..", "dev.ashlar.client", "dev.ashlar.client.nio");

  /** Within the state machine, only the dispatchers of commands do. */
  @ArchTest
  static final ArchRule NO_CURRENT_RULE_USES_THE_MIGRATION =
      ArchRuleDefinition.noClasses()
          .that()
          .resideInAPackage("dev.ashlar.master.state..")
          .and()
          .resideOutsideOfPackage("dev.ashlar.master.state.migration")
          .and()
          .haveNameNotMatching(".*\\.(MetadataState|ClientCommands)(\\$.*)?")
          .should()
          .dependOnClassesThat()
          .resideInAPackage("dev.ashlar.master.state.migration");

  @ArchTest
  static final ArchRule STATE_DOES_NOT_USE_ITS_READERS =
      never("dev.ashlar.master.state..", "dev.ashlar.master.[placement|healing|query]..");

  /** The dispatchers and the footprints name the rules of every command, so no rule names them. */
  @ArchTest
  static final ArchRule STATE_RULES_DO_NOT_USE_THEIR_DISPATCHERS =
      ArchRuleDefinition.noClasses()
          .that()
          .resideInAPackage("dev.ashlar.master.state.*..")
          .should()
          .dependOnClassesThat()
          .belongToAnyOf(
              Footprint.class, Declarations.class, QueryFootprint.class, MetadataState.class);

  @ArchTest
  static final ArchRule ONLY_SERVERS_USE_LMDB =
      ArchRuleDefinition.noClasses()
          .that()
          .resideInAnyPackage(PROTOCOL, ERASURE, CLIENT, CLI, "dev.ashlar.[volume|mount]..")
          .should()
          .dependOnClassesThat()
          .resideInAnyPackage("dev.ashlar.lmdb..", "org.lmdbjava..");

  private static String declaration(JavaMember member) {
    return member.reflect() instanceof Executable code
        ? code.toGenericString()
        : member.reflect().toString();
  }

  private static ArchRule acyclic(String pattern) {
    return slices().matching(pattern).should().beFreeOfCycles();
  }

  private static ArchRule onlyUser(String user, String... used) {
    return ArchRuleDefinition.noClasses()
        .that()
        .resideOutsideOfPackage(user)
        .should()
        .dependOnClassesThat()
        .resideInAnyPackage(used);
  }

  private static ArchRule never(String from, String... to) {
    CompositeArchRule rule =
        CompositeArchRule.of(
            ArchRuleDefinition.noClasses()
                .that()
                .resideInAPackage(from)
                .should()
                .dependOnClassesThat()
                .resideInAnyPackage(to));
    for (String pattern : Stream.concat(Stream.of(from), Stream.of(to)).toList()) {
      if (pattern.startsWith("dev.ashlar.")) {
        rule = rule.and(exists(pattern));
      }
    }
    return rule;
  }

  /**
   * Fails unless each alternative of a pattern has classes, as ArchUnit refuses an empty rule. So a
   * renamed package cannot switch a rule off.
   */
  private static ArchRule exists(String pattern) {
    String[] parts = pattern.split("[\\[\\]]", -1);
    return parts.length == 1
        ? ArchRuleDefinition.classes()
            .that()
            .resideInAPackage(pattern)
            .should()
            .resideInAPackage(pattern)
        : CompositeArchRule.of(
            Stream.of(parts[1].split("\\|", -1))
                .map(alternative -> exists(parts[0] + alternative + parts[2]))
                .toList());
  }
}
