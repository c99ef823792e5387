<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>dev.ashlar</groupId><artifactId>ashlar-parent</artifactId><version>0.8.0</version><relativePath>../../pom.xml</relativePath></parent>
  <!-- Error Prone for all code, and NullAway for main code. Warnings are errors. One compiler for all modules takes half the time. -->
  <artifactId>lint</artifactId>
  <packaging>pom</packaging>
  <properties>
    <lint.skipped>none</lint.skipped> <!-- the names of the files that Error Prone skips, as A|B|C without .java -->
    <errorprone.flags>-XepDisableWarningsInGeneratedCode -XepExcludedPaths:.*/target/generated-.*|.*/(${lint.skipped})[.]java -Xep:ArrayRecordComponent:OFF -Xep:MissingSummary:OFF -Xep:MixedMutabilityReturnType:OFF -Xep:OperatorPrecedence:OFF -Xep:FutureReturnValueIgnored:OFF -Xep:ReferenceEquality:OFF -XepOpt:NullAway:OnlyNullMarked=true -XepOpt:NullAway:JSpecifyMode=true</errorprone.flags>
  </properties>
  <!-- These bring the libraries of all modules, and the generated code. -->
  <dependencies>
    <dependency><groupId>dev.ashlar</groupId><artifactId>launcher</artifactId></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>csi</artifactId></dependency>
    <dependency><groupId>org.apache.hadoop</groupId><artifactId>hadoop-common</artifactId></dependency>
    <dependency><groupId>org.apache.hadoop</groupId><artifactId>hadoop-common</artifactId><type>test-jar</type></dependency>
    <dependency><groupId>org.assertj</groupId><artifactId>assertj-core</artifactId></dependency>
    <dependency><groupId>org.junit.jupiter</groupId><artifactId>junit-jupiter</artifactId><scope>compile</scope></dependency>
    <dependency><groupId>org.openjdk.jmh</groupId><artifactId>jmh-core</artifactId></dependency>
    <dependency><groupId>com.tngtech.archunit</groupId><artifactId>archunit-junit5</artifactId></dependency>
    <dependency><groupId>org.apache.lucene</groupId><artifactId>lucene-core</artifactId></dependency>
    <dependency><groupId>software.amazon.awssdk</groupId><artifactId>s3</artifactId></dependency>
  </dependencies>
  <build><plugins><plugin>
    <artifactId>maven-compiler-plugin</artifactId><configuration>
      <fork>true</fork><executable>${java.home}/bin/javac</executable>
      <useIncrementalCompilation>false</useIncrementalCompilation>
      <compileSourceRoots><root>${maven.multiModuleProjectDirectory}</root></compileSourceRoots>
      <compilerArgs combine.children="append">
        <arg>-J-XX:TieredStopAtLevel=4</arg><arg>-J-XX:InlineSmallCode=1000</arg><arg>-J-XX:FreqInlineSize=100</arg><arg>-J-Xms1g</arg>
        <arg>-Xlint:all,-incubating,-processing,-classfile,-path</arg><arg>-Werror</arg>
        <arg>-Xdoclint:all,-missing</arg><arg>-Xmaxwarns</arg><arg>1000</arg>
        <arg>-XDcompilePolicy=simple</arg><arg>--should-stop=ifError=FLOW</arg><arg>-XDaddTypeAnnotationsToSymbol=true</arg>
        <arg>-J--add-exports=jdk.compiler/com.sun.tools.javac.api=ALL-UNNAMED</arg>
        <arg>-J--add-exports=jdk.compiler/com.sun.tools.javac.file=ALL-UNNAMED</arg>
        <arg>-J--add-exports=jdk.compiler/com.sun.tools.javac.main=ALL-UNNAMED</arg>
        <arg>-J--add-exports=jdk.compiler/com.sun.tools.javac.model=ALL-UNNAMED</arg>
        <arg>-J--add-exports=jdk.compiler/com.sun.tools.javac.parser=ALL-UNNAMED</arg>
        <arg>-J--add-exports=jdk.compiler/com.sun.tools.javac.processing=ALL-UNNAMED</arg>
        <arg>-J--add-exports=jdk.compiler/com.sun.tools.javac.tree=ALL-UNNAMED</arg>
        <arg>-J--add-exports=jdk.compiler/com.sun.tools.javac.util=ALL-UNNAMED</arg>
        <arg>-J--add-opens=jdk.compiler/com.sun.tools.javac.code=ALL-UNNAMED</arg>
        <arg>-J--add-opens=jdk.compiler/com.sun.tools.javac.comp=ALL-UNNAMED</arg>
      </compilerArgs>
      <annotationProcessorPaths>
        <path><groupId>com.google.errorprone</groupId><artifactId>error_prone_core</artifactId><version>${errorprone.version}</version></path>
        <path><groupId>com.uber.nullaway</groupId><artifactId>nullaway</artifactId><version>${nullaway.version}</version></path>
      </annotationProcessorPaths>
    </configuration><executions>
      <execution><id>main</id><goals><goal>compile</goal></goals><configuration>
        <includes><include>**/src/main/java/**/*.java</include><include>metadata-master/src/fixtures/java/**/*.java</include><include>chunk-server/src/fixtures/java/**/*.java</include></includes>
        <excludes><exclude>**/target/**</exclude></excludes>
        <compilerArgs combine.children="append"><arg>-Xplugin:ErrorProne ${errorprone.flags} -Xep:NullAway:ERROR</arg></compilerArgs>
      </configuration></execution>
      <execution><id>tests</id><goals><goal>testCompile</goal></goals><configuration>
        <testIncludes><include>**/src/test/java/**/*.java</include><include>**/src/it/java/**/*.java</include><include>client/src/fixtures/java/**/*.java</include><include>volume/src/fixtures/java/**/*.java</include></testIncludes>
        <testExcludes><exclude>**/target/**</exclude></testExcludes>
        <compilerArgs combine.children="append"><arg>-Xplugin:ErrorProne ${errorprone.flags} -Xep:NullAway:OFF</arg></compilerArgs>
      </configuration></execution>
    </executions>
  </plugin></plugins></build>
</project>
