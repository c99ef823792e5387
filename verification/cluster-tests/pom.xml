<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>dev.ashlar</groupId><artifactId>ashlar-parent</artifactId><version>0.8.0</version><relativePath>../../pom.xml</relativePath></parent>
  <artifactId>cluster-tests</artifactId>
  <dependencies>
    <dependency><groupId>dev.ashlar</groupId><artifactId>launcher</artifactId><scope>test</scope></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>torture</artifactId><scope>test</scope></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>examples</artifactId><scope>test</scope></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>hadoop</artifactId><scope>test</scope></dependency>
    <dependency><groupId>org.apache.hadoop</groupId><artifactId>hadoop-common</artifactId><scope>test</scope></dependency>
    <dependency><groupId>org.apache.lucene</groupId><artifactId>lucene-core</artifactId><scope>test</scope></dependency>
    <dependency><groupId>software.amazon.awssdk</groupId><artifactId>s3</artifactId><scope>test</scope></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>testing</artifactId><scope>test</scope></dependency>
  </dependencies>
  <build><plugins><plugin>
    <!-- These tests of S3 and the mount need the launcher, which depends on their modules. So they run here. -->
    <groupId>org.codehaus.mojo</groupId><artifactId>build-helper-maven-plugin</artifactId>
    <executions><execution><phase>generate-test-sources</phase>
      <goals><goal>add-test-source</goal><goal>add-test-resource</goal></goals><configuration>
        <sources><source>../../interfaces/s3/src/it/java</source><source>../../interfaces/mount/src/it/java</source></sources>
        <resources><resource><directory>../../interfaces/mount/src/it/resources</directory></resource></resources>
      </configuration>
    </execution></executions>
  </plugin><plugin>
    <!-- Three classes share the cores, so each takes up to three times as long as it would alone. -->
    <artifactId>maven-surefire-plugin</artifactId><configuration>
      <systemPropertyVariables>
        <ashlar.patience>3</ashlar.patience>
        <java.util.logging.config.file>${project.build.testOutputDirectory}/logging.properties</java.util.logging.config.file>
      </systemPropertyVariables>
    </configuration>
  </plugin></plugins></build>
</project>
