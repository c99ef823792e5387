<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>dev.ashlar</groupId><artifactId>ashlar-parent</artifactId><version>0.8.0</version><relativePath>../../pom.xml</relativePath></parent>
  <artifactId>hadoop</artifactId>
  <dependencies>
    <dependency><groupId>dev.ashlar</groupId><artifactId>client</artifactId></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId><scope>provided</scope></dependency>
    <dependency><groupId>org.apache.hadoop</groupId><artifactId>hadoop-common</artifactId><scope>provided</scope></dependency>
    <dependency><groupId>org.apache.hadoop</groupId><artifactId>hadoop-common</artifactId><type>test-jar</type><scope>test</scope></dependency>
    <dependency><groupId>org.assertj</groupId><artifactId>assertj-core</artifactId><scope>test</scope></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>launcher</artifactId><scope>test</scope></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>testing</artifactId><scope>test</scope></dependency>
  </dependencies>
  <build><plugins>
    <!-- The jar is multi-release. An older Java gets these two entry points, which explain what it needs. -->
    <plugin><artifactId>maven-compiler-plugin</artifactId><executions><execution>
      <id>java8</id><phase>prepare-package</phase><goals><goal>compile</goal></goals><configuration>
        <release>8</release>
        <compileSourceRoots><root>${project.basedir}/src/main/java8</root></compileSourceRoots>
        <outputDirectory>${project.build.directory}/java8</outputDirectory>
        <compilerArgs combine.self="override"><arg>-Xlint:-options</arg></compilerArgs>
      </configuration>
    </execution></executions></plugin>
    <!-- target/ashlar-hadoop.jar. Hadoop brings a Netty that the client cannot use. -->
    <plugin><artifactId>maven-shade-plugin</artifactId><executions><execution>
      <phase>package</phase><goals><goal>shade</goal></goals><configuration>
        <outputFile>${project.build.directory}/ashlar-hadoop.jar</outputFile>
        <artifactSet><includes><include>dev.ashlar:*</include><include>io.netty:*</include><include>org.jspecify:*</include></includes></artifactSet>
        <filters><filter><artifact>*:*</artifact><excludes>
          <exclude>dev/ashlar/client/nio/**</exclude><exclude>dev/ashlar/files/**</exclude>
          <exclude>dev/ashlar/hadoop/HadoopFileSystem.class</exclude><exclude>dev/ashlar/hadoop/HadoopAbstractFileSystem.class</exclude>
          <exclude>META-INF/services/java.*</exclude><exclude>META-INF/services/reactor.*</exclude>
          <exclude>META-INF/MANIFEST.MF</exclude><exclude>META-INF/INDEX.LIST</exclude><exclude>META-INF/io.netty.*</exclude>
          <exclude>META-INF/native-image/**</exclude><exclude>META-INF/versions/**</exclude><exclude>module-info.class</exclude>
        </excludes></filter></filters>
        <transformers>
          <transformer implementation="org.apache.maven.plugins.shade.resource.ManifestResourceTransformer">
            <manifestEntries><Multi-Release>true</Multi-Release></manifestEntries>
          </transformer>
          <transformer implementation="org.apache.maven.plugins.shade.resource.IncludeResourceTransformer">
            <file>${project.build.directory}/java8/dev/ashlar/hadoop/HadoopFileSystem.class</file><resource>dev/ashlar/hadoop/HadoopFileSystem.class</resource>
          </transformer>
          <transformer implementation="org.apache.maven.plugins.shade.resource.IncludeResourceTransformer">
            <file>${project.build.directory}/java8/dev/ashlar/hadoop/HadoopAbstractFileSystem.class</file><resource>dev/ashlar/hadoop/HadoopAbstractFileSystem.class</resource>
          </transformer>
          <transformer implementation="org.apache.maven.plugins.shade.resource.IncludeResourceTransformer">
            <file>${project.build.directory}/classes/dev/ashlar/hadoop/HadoopFileSystem.class</file><resource>META-INF/versions/25/dev/ashlar/hadoop/HadoopFileSystem.class</resource>
          </transformer>
          <transformer implementation="org.apache.maven.plugins.shade.resource.IncludeResourceTransformer">
            <file>${project.build.directory}/classes/dev/ashlar/hadoop/HadoopAbstractFileSystem.class</file><resource>META-INF/versions/25/dev/ashlar/hadoop/HadoopAbstractFileSystem.class</resource>
          </transformer>
          <transformer implementation="org.apache.maven.plugins.shade.resource.IncludeResourceTransformer">
            <file>${project.basedir}/../../LICENSE</file><resource>META-INF/LICENSE</resource>
          </transformer>
          <transformer implementation="org.apache.maven.plugins.shade.resource.IncludeResourceTransformer">
            <file>${project.basedir}/../../THIRD-PARTY-NOTICES</file><resource>META-INF/THIRD-PARTY-NOTICES</resource>
          </transformer>
        </transformers>
        <relocations>
          <relocation><pattern>io.netty</pattern><shadedPattern>dev.ashlar.shaded.io.netty</shadedPattern></relocation>
          <!-- Netty derives the names of its native libraries from its package. -->
          <relocation><pattern>META-INF/native/libnetty</pattern><shadedPattern>META-INF/native/libdev_ashlar_shaded_netty</shadedPattern><rawString>true</rawString></relocation>
        </relocations>
      </configuration>
    </execution></executions></plugin>
  </plugins></build>
</project>
