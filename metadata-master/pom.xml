<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>dev.ashlar</groupId><artifactId>ashlar-parent</artifactId><version>0.8.0</version></parent>
  <artifactId>metadata-master</artifactId>
  <dependencies>
    <dependency><groupId>dev.ashlar</groupId><artifactId>protocol</artifactId></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>lmdb</artifactId></dependency>
    <dependency><groupId>org.lmdbjava</groupId><artifactId>lmdbjava</artifactId></dependency>
    <dependency><groupId>org.apache.ratis</groupId><artifactId>ratis-server</artifactId></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-jdk14</artifactId><scope>test</scope></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>pki</artifactId><scope>test</scope></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>testing</artifactId><scope>test</scope></dependency>
  </dependencies>
  <build><plugins>
    <plugin><groupId>org.codehaus.mojo</groupId><artifactId>build-helper-maven-plugin</artifactId><executions><execution>
      <goals><goal>add-test-source</goal></goals><configuration><sources><source>src/fixtures/java</source></sources></configuration>
    </execution></executions></plugin>
    <!-- Masters in tests wait more than they work. Processes, since the library's hooks for tests are global. -->
    <plugin><artifactId>maven-surefire-plugin</artifactId><configuration>
      <forkCount>2</forkCount>
      <runOrder>alphabetical</runOrder> <!-- the short tests of state and store come last, so both processes end together -->
      <systemPropertyVariables>
        <java.util.logging.config.file>${project.build.testOutputDirectory}/logging.properties</java.util.logging.config.file>
      </systemPropertyVariables>
    </configuration></plugin>
  </plugins></build>
</project>
