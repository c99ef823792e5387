<assembly xmlns="http://maven.apache.org/ASSEMBLY/2.2.0">
  <id>bin</id>
  <formats><format>tar.gz</format><format>dir</format></formats>
  <fileSets>
    <fileSet>
      <directory>${project.basedir}/../bin</directory><outputDirectory>bin</outputDirectory><fileMode>0755</fileMode>
    </fileSet>
    <fileSet>
      <directory>${project.basedir}/..</directory><outputDirectory>.</outputDirectory><fileMode>0644</fileMode>
      <includes><include>README.md</include><include>LICENSE</include><include>THIRD-PARTY-NOTICES</include>
        <include>docs/**</include><include>deploy/**</include></includes>
    </fileSet>
    <fileSet>
      <directory>${project.basedir}/../client/src/main/resources/dev/ashlar/cli/internal/process</directory>
      <outputDirectory>lib</outputDirectory><fileMode>0644</fileMode><includes><include>*.flags</include></includes>
    </fileSet>
  </fileSets>
  <files>
    <file><source>${project.basedir}/../interfaces/hadoop/target/ashlar-hadoop.jar</source><outputDirectory>lib/hadoop</outputDirectory><fileMode>0644</fileMode></file>
  </files>
  <dependencySets>
    <!-- The manifest of each main jar selects its class path: the servers' names neither simulation, torture nor gRPC. -->
    <dependencySet>
      <outputDirectory>lib</outputDirectory><useProjectArtifact>false</useProjectArtifact><fileMode>0644</fileMode>
    </dependencySet>
  </dependencySets>
</assembly>
