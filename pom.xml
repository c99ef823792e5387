<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>dev.ashlar</groupId>
  <artifactId>ashlar-parent</artifactId>
  <version>0.8.0</version>
  <packaging>pom</packaging>
  <name>Ashlar</name>
  <description>A distributed store for files and block volumes, erasure coded and self-healing</description>
  <licenses><license><name>Apache-2.0</name></license></licenses>

  <!-- Three modules build at a time. This order starts the longest ones, metadata-master and cluster-tests, early. -->
  <modules>
    <module>verification/testing</module>
    <module>common/erasure</module>
    <module>common/linux</module>
    <module>common/protocol</module>
    <module>common/pki</module>
    <module>client</module>
    <module>volume</module>
    <module>replication</module>
    <module>cli</module>
    <module>common/lmdb</module>
    <module>metadata-master</module>
    <module>chunk-server</module>
    <module>verification/simulation</module>
    <module>common/http</module>
    <module>interfaces/block</module>
    <module>interfaces/mount</module>
    <module>interfaces/s3</module>
    <module>examples</module>
    <module>interfaces/monitor</module>
    <module>maintenance</module>
    <module>host</module>
    <module>launcher</module>
    <module>interfaces/hadoop</module>
    <module>interfaces/library</module>
    <module>bench</module>
    <module>verification/torture</module>
    <module>verification/cluster-tests</module>
    <module>interfaces/csi</module>
    <module>verification/layering-tests</module>
    <module>dist</module>
  </modules>

  <properties>
    <maven.compiler.release>25</maven.compiler.release>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
    <project.build.outputTimestamp>2026-01-01T00:00:00Z</project.build.outputTimestamp>
    <argLine/> <!-- must exist: surefire reads it late, JaCoCo may set it -->
    <jvm.flags>"@${maven.multiModuleProjectDirectory}/cli/src/main/resources/dev/ashlar/cli/process/required.flags"</jvm.flags>
    <!-- Tests are too short for most of C2's work to pay off. These are the flags of a master in roles.flags, with an exception for the codec. -->
    <test.jit.flags>-XX:InlineSmallCode=1000 -XX:FreqInlineSize=100 -XX:-C1UpdateMethodData -XX:Tier3InvokeNotifyFreqLog=14 -XX:Tier3BackedgeNotifyFreqLog=17 -XX:Tier4InvocationThreshold=200000 -XX:Tier4MinInvocationThreshold=24000 -XX:Tier4CompileThreshold=600000 -XX:Tier4BackEdgeThreshold=2000000 -XX:CompileCommand=quiet -XX:CompileCommand=CompileThresholdScaling,dev.ashlar.erasure.*::*,0.02</test.jit.flags>
    <!-- Netty samples buffers and logs their leaks. The level paranoid takes a stack trace at every access. -->
    <leak.detection>simple</leak.detection>
    <excluded.groups>slow,extended</excluded.groups>
    <errorprone.version>2.54.0</errorprone.version>
    <nullaway.version>0.14.4</nullaway.version>
    <hadoop.version>3.5.0</hadoop.version>
    <jmh.version>1.37</jmh.version>
    <netty.version>4.2.22.Final</netty.version>
    <protobuf.version>4.37.1</protobuf.version>
    <ratis.version>3.3.1</ratis.version>
    <slf4j.version>2.0.20</slf4j.version>
  </properties>

  <dependencyManagement><dependencies>
    <dependency><groupId>dev.ashlar</groupId><artifactId>erasure</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>linux</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>http</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>protocol</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>lmdb</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>metadata-master</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>chunk-server</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>client</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>volume</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>replication</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>cli</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>block</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>mount</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>s3</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>monitor</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>maintenance</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>host</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>simulation</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>torture</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>launcher</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>csi</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>hadoop</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>pki</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>testing</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>examples</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>org.junit</groupId><artifactId>junit-bom</artifactId><version>6.1.3</version><type>pom</type><scope>import</scope></dependency>
    <dependency><groupId>io.netty</groupId><artifactId>netty-bom</artifactId><version>${netty.version}</version><type>pom</type><scope>import</scope></dependency>
    <dependency><groupId>io.grpc</groupId><artifactId>grpc-bom</artifactId><version>1.86.0</version><type>pom</type><scope>import</scope></dependency>
    <dependency><groupId>com.google.protobuf</groupId><artifactId>protobuf-java</artifactId><version>${protobuf.version}</version></dependency>
    <dependency><groupId>org.jspecify</groupId><artifactId>jspecify</artifactId><version>1.0.1</version></dependency>
    <dependency><groupId>io.prometheus</groupId><artifactId>prometheus-metrics-bom</artifactId><version>1.10.0</version><type>pom</type><scope>import</scope></dependency>
    <dependency><groupId>org.lmdbjava</groupId><artifactId>lmdbjava</artifactId><version>0.10.0</version></dependency>
    <dependency><groupId>org.apache.ratis</groupId><artifactId>ratis-server</artifactId><version>${ratis.version}</version></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId><version>${slf4j.version}</version></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-jdk14</artifactId><version>${slf4j.version}</version></dependency>
    <dependency><groupId>tools.jackson.core</groupId><artifactId>jackson-core</artifactId><version>3.3.1</version></dependency>
    <dependency><groupId>tools.jackson.jr</groupId><artifactId>jackson-jr-objects</artifactId><version>3.3.1</version></dependency>
    <dependency><groupId>com.dynatrace.hash4j</groupId><artifactId>hash4j</artifactId><version>0.32.0</version></dependency>
    <dependency><groupId>org.bouncycastle</groupId><artifactId>bcpkix-jdk18on</artifactId><version>1.87</version></dependency>
    <dependency><groupId>commons-cli</groupId><artifactId>commons-cli</artifactId><version>1.11.0</version></dependency>
    <dependency><groupId>com.tngtech.archunit</groupId><artifactId>archunit-junit5</artifactId><version>1.5.1</version></dependency>
    <dependency><groupId>software.amazon.awssdk</groupId><artifactId>s3</artifactId><version>2.61.10</version><exclusions>
      <exclusion><groupId>software.amazon.awssdk</groupId><artifactId>netty-nio-client</artifactId></exclusion>
    </exclusions></dependency>
    <dependency><groupId>org.apache.hadoop</groupId><artifactId>hadoop-common</artifactId><version>${hadoop.version}</version><exclusions>
      <exclusion><groupId>io.netty</groupId><artifactId>*</artifactId></exclusion>
      <exclusion><groupId>org.bouncycastle</groupId><artifactId>*</artifactId></exclusion>
      <exclusion><groupId>org.slf4j</groupId><artifactId>slf4j-reload4j</artifactId></exclusion>
    </exclusions></dependency>
    <dependency><groupId>org.apache.hadoop</groupId><artifactId>hadoop-common</artifactId><version>${hadoop.version}</version><type>test-jar</type><exclusions>
      <exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion>
    </exclusions></dependency>
    <!-- Hadoop's compiled tests fail with later versions. -->
    <dependency><groupId>org.assertj</groupId><artifactId>assertj-core</artifactId><version>3.12.2</version></dependency>
    <dependency><groupId>org.apache.lucene</groupId><artifactId>lucene-core</artifactId><version>10.6.1</version></dependency>
    <dependency><groupId>org.openjdk.jmh</groupId><artifactId>jmh-core</artifactId><version>${jmh.version}</version></dependency>
  </dependencies></dependencyManagement>

  <dependencies>
    <dependency><groupId>org.jspecify</groupId><artifactId>jspecify</artifactId></dependency>
    <dependency><groupId>org.junit.jupiter</groupId><artifactId>junit-jupiter</artifactId><scope>test</scope></dependency>
  </dependencies>

  <build>
    <pluginManagement><plugins>
      <plugin><artifactId>maven-clean-plugin</artifactId><version>3.5.0</version></plugin>
      <plugin><artifactId>maven-resources-plugin</artifactId><version>3.5.0</version></plugin>
      <plugin><artifactId>maven-jar-plugin</artifactId><version>3.5.1</version></plugin>
      <plugin><artifactId>maven-shade-plugin</artifactId><version>3.6.2</version></plugin>
      <plugin><artifactId>maven-dependency-plugin</artifactId><version>3.11.0</version><executions>
        <!-- For modules that bin/ashlar starts: target/app/lib holds MODULE.jar and the jars that its manifest names. -->
        <execution><id>app-libraries</id><phase>package</phase><goals><goal>copy-dependencies</goal></goals><configuration>
          <includeScope>runtime</includeScope><outputDirectory>${project.build.directory}/app/lib</outputDirectory>
          <overWriteReleases>true</overWriteReleases><overWriteSnapshots>true</overWriteSnapshots>
        </configuration></execution>
        <execution><id>app-program</id><phase>package</phase><goals><goal>copy</goal></goals><configuration>
          <artifactItems><artifactItem>
            <groupId>${project.groupId}</groupId><artifactId>${project.artifactId}</artifactId><version>${project.version}</version>
            <outputDirectory>${project.build.directory}/app/lib</outputDirectory><destFileName>${project.artifactId}.jar</destFileName><overWrite>true</overWrite>
          </artifactItem></artifactItems>
        </configuration></execution>
      </executions></plugin>
      <plugin><groupId>io.github.ascopes</groupId><artifactId>protobuf-maven-plugin</artifactId><version>5.1.14</version>
        <configuration><protoc>${protobuf.version}</protoc></configuration>
        <executions><execution><goals><goal>generate</goal></goals></execution></executions></plugin>
      <plugin><groupId>org.codehaus.mojo</groupId><artifactId>build-helper-maven-plugin</artifactId><version>3.9.1</version></plugin>
      <plugin><artifactId>maven-install-plugin</artifactId><version>3.2.0</version></plugin>
      <plugin><artifactId>maven-assembly-plugin</artifactId><version>3.8.0</version></plugin>
      <plugin><groupId>org.codehaus.mojo</groupId><artifactId>exec-maven-plugin</artifactId><version>3.8.1</version></plugin>
      <plugin><artifactId>maven-surefire-plugin</artifactId><version>3.7.0</version><configuration>
        <argLine>@{argLine} ${jvm.flags} ${test.jit.flags} -XX:+UseSerialGC -XX:+UseTransparentHugePages -Dio.netty.leakDetection.level=${leak.detection}</argLine>
        <!-- File names are UTF-8 in any locale, as under bin/ashlar. -->
        <environmentVariables><LC_ALL>C.UTF-8</LC_ALL></environmentVariables>
        <excludedGroups>${excluded.groups}</excludedGroups><trimStackTrace>false</trimStackTrace>
      </configuration></plugin>
      <plugin><artifactId>maven-compiler-plugin</artifactId><version>3.16.0</version><configuration>
        <compilerArgs>
          <arg>--add-modules=jdk.incubator.vector</arg>
          <arg>-parameters</arg>
        </compilerArgs>
      </configuration></plugin>
    </plugins></pluginManagement>
    <plugins>
      <plugin><artifactId>maven-enforcer-plugin</artifactId><version>3.8.0</version><inherited>false</inherited><executions><execution>
        <goals><goal>enforce</goal></goals><configuration><rules>
          <requireMavenVersion><version>[3.10.0,)</version><message>Ashlar needs Maven 3.10 or newer: see https://maven.apache.org/download.cgi</message></requireMavenVersion>
          <requireJavaVersion><version>[25,)</version><message>Ashlar needs JDK 25 or newer: set JAVA_HOME to one</message></requireJavaVersion>
        </rules></configuration>
      </execution></executions></plugin>
    </plugins>
  </build>

  <profiles><profile>
    <!-- The formatter runs in Maven's own JVM and reads Java 25 only on 25: mvn verify checks, mvn spotless:apply rewrites. -->
    <id>format</id><activation><jdk>[25,26)</jdk></activation>
    <build><plugins><plugin>
      <groupId>com.diffplug.spotless</groupId><artifactId>spotless-maven-plugin</artifactId><version>3.12.0</version>
      <configuration><java><includes><include>src/*/java/**/*.java</include></includes><googleJavaFormat><version>2.0.0</version></googleJavaFormat></java></configuration>
      <executions><execution><goals><goal>check</goal></goals></execution></executions>
    </plugin></plugins></build>
  </profile><profile>
    <id>lint</id><modules><module>verification/lint</module></modules>
  </profile><profile>
    <!-- The tests that need a cluster, root or an outside program, or that take long. CI runs them after the others. -->
    <id>extended</id>
    <properties>
      <groups>extended</groups><excluded.groups>slow</excluded.groups>
      <surefire.reportNameSuffix>extended</surefire.reportNameSuffix>
    </properties>
  </profile><profile>
    <!-- The tests that only .ci/long runs. -->
    <id>slow</id>
    <properties>
      <groups>slow</groups><excluded.groups/>
      <surefire.reportNameSuffix>slow</surefire.reportNameSuffix>
    </properties>
  </profile><profile>
    <!-- Writes the class paths with which verification/simulation/plants/run starts tests without Maven. -->
    <id>plants</id>
    <dependencies>
      <dependency><groupId>org.junit.platform</groupId><artifactId>junit-platform-console</artifactId><scope>test</scope></dependency>
    </dependencies>
    <build><plugins><plugin><groupId>org.apache.maven.plugins</groupId><artifactId>maven-dependency-plugin</artifactId><executions><execution>
      <phase>test-compile</phase><goals><goal>build-classpath</goal></goals>
      <configuration><outputFile>${project.build.directory}/test.classpath</outputFile></configuration>
    </execution></executions></plugin></plugins></build>
  </profile></profiles>
</project>
