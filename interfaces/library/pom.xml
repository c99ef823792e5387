<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>dev.ashlar</groupId><artifactId>ashlar-parent</artifactId><version>0.8.0</version><relativePath>../../pom.xml</relativePath></parent>
  <artifactId>library</artifactId>
  <packaging>pom</packaging>
  <dependencies>
    <dependency><groupId>dev.ashlar</groupId><artifactId>client</artifactId></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>replication</artifactId><exclusions>
      <exclusion><groupId>dev.ashlar</groupId><artifactId>volume</artifactId></exclusion>
    </exclusions></dependency>
  </dependencies>
  <build><plugins>
    <!-- The client as one jar, which works beside any other Netty. -->
    <plugin><artifactId>maven-shade-plugin</artifactId><executions><execution>
      <phase>package</phase><goals><goal>shade</goal></goals><configuration>
        <outputFile>${project.build.directory}/ashlar-client.jar</outputFile>
        <artifactSet><includes><include>dev.ashlar:*</include><include>io.netty:*</include></includes></artifactSet>
        <filters><filter><artifact>*:*</artifact><excludes>
          <exclude>META-INF/services/reactor.*</exclude><exclude>META-INF/maven/**</exclude>
          <exclude>META-INF/MANIFEST.MF</exclude><exclude>META-INF/INDEX.LIST</exclude><exclude>META-INF/io.netty.*</exclude>
          <exclude>META-INF/native-image/**</exclude><exclude>META-INF/versions/**</exclude><exclude>module-info.class</exclude>
          <!-- The jobs between sites need the volume module. -->
          <exclude>dev/ashlar/replication/site/**</exclude>
        </excludes></filter></filters>
        <transformers>
          <transformer implementation="org.apache.maven.plugins.shade.resource.ManifestResourceTransformer">
            <manifestEntries><Automatic-Module-Name>dev.ashlar.client</Automatic-Module-Name></manifestEntries>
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
    <plugin><groupId>org.codehaus.mojo</groupId><artifactId>exec-maven-plugin</artifactId><executions><execution>
      <phase>package</phase><goals><goal>exec</goal></goals><configuration>
        <executable>${project.basedir}/build-repository</executable>
        <arguments><argument>${project.version}</argument><classpath/></arguments>
        <environmentVariables><JAVA_HOME>${java.home}</JAVA_HOME><DATE>${project.build.outputTimestamp}</DATE></environmentVariables>
      </configuration>
    </execution></executions></plugin>
  </plugins></build>
</project>
