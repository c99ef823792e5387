<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>dev.ashlar</groupId><artifactId>ashlar-parent</artifactId><version>0.8.0</version><relativePath>../../pom.xml</relativePath></parent>
  <!-- Apart from cluster-tests, which would otherwise wait for the tests of csi. -->
  <artifactId>layering-tests</artifactId>
  <dependencies>
    <dependency><groupId>dev.ashlar</groupId><artifactId>testing</artifactId><scope>test</scope></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>launcher</artifactId><scope>test</scope></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>torture</artifactId><scope>test</scope></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>simulation</artifactId><scope>test</scope></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>examples</artifactId><scope>test</scope></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>hadoop</artifactId><scope>test</scope></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>csi</artifactId><scope>test</scope></dependency>
    <dependency><groupId>com.tngtech.archunit</groupId><artifactId>archunit-junit5</artifactId><scope>test</scope></dependency>
  </dependencies>
</project>
