<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>dev.ashlar</groupId><artifactId>ashlar-parent</artifactId><version>0.6.0</version></parent>
  <artifactId>chunk-server</artifactId>
  <dependencies>
    <dependency><groupId>dev.ashlar</groupId><artifactId>protocol</artifactId></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>erasure</artifactId></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>lmdb</artifactId></dependency>
    <dependency><groupId>org.lmdbjava</groupId><artifactId>lmdbjava</artifactId></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-jdk14</artifactId><scope>test</scope></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>testing</artifactId><scope>test</scope></dependency>
  </dependencies>
</project>
