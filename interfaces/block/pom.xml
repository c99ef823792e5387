<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>dev.ashlar</groupId><artifactId>ashlar-parent</artifactId><version>0.8.0</version><relativePath>../../pom.xml</relativePath></parent>
  <artifactId>block</artifactId>
  <dependencies>
    <dependency><groupId>dev.ashlar</groupId><artifactId>cli</artifactId></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>volume</artifactId></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>mount</artifactId></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>pki</artifactId><scope>test</scope></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>testing</artifactId><scope>test</scope></dependency>
  </dependencies>
  <build><plugins>
    <plugin><groupId>org.codehaus.mojo</groupId><artifactId>build-helper-maven-plugin</artifactId><executions><execution>
      <goals><goal>add-test-source</goal></goals><configuration><sources><source>../../volume/src/fixtures/java</source></sources></configuration>
    </execution></executions></plugin>
  </plugins></build>
</project>
