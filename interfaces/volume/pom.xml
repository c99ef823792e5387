<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>dev.ashlar</groupId><artifactId>ashlar-parent</artifactId><version>0.8.0</version><relativePath>../../pom.xml</relativePath></parent>
  <artifactId>volume</artifactId>
  <dependencies>
    <dependency><groupId>dev.ashlar</groupId><artifactId>mount</artifactId></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>protocol</artifactId></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>client</artifactId></dependency>
    <dependency><groupId>commons-cli</groupId><artifactId>commons-cli</artifactId></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>pki</artifactId><scope>test</scope></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>testing</artifactId><scope>test</scope></dependency>
  </dependencies>
</project>
