<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>dev.ashlar</groupId><artifactId>ashlar-parent</artifactId><version>0.8.0</version></parent>
  <artifactId>cli</artifactId>
  <dependencies>
    <dependency><groupId>dev.ashlar</groupId><artifactId>client</artifactId></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>volume</artifactId></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>replication</artifactId></dependency>
    <dependency><groupId>tools.jackson.core</groupId><artifactId>jackson-core</artifactId></dependency>
    <dependency><groupId>commons-cli</groupId><artifactId>commons-cli</artifactId></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>testing</artifactId><scope>test</scope></dependency>
  </dependencies>
  <build><plugins>
    <plugin><groupId>org.codehaus.mojo</groupId><artifactId>build-helper-maven-plugin</artifactId><executions><execution>
      <goals><goal>add-test-source</goal></goals><configuration><sources><source>../client/src/fixtures/java</source></sources></configuration>
    </execution></executions></plugin>
  </plugins></build>
</project>
