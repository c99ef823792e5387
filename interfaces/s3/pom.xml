<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>dev.ashlar</groupId><artifactId>ashlar-parent</artifactId><version>0.8.0</version><relativePath>../../pom.xml</relativePath></parent>
  <artifactId>s3</artifactId>
  <dependencies>
    <dependency><groupId>dev.ashlar</groupId><artifactId>http</artifactId></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>protocol</artifactId></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>client</artifactId></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>cli</artifactId></dependency>
    <dependency><groupId>tools.jackson.core</groupId><artifactId>jackson-core</artifactId></dependency>
    <dependency><groupId>tools.jackson.jr</groupId><artifactId>jackson-jr-objects</artifactId></dependency>
    <dependency><groupId>com.dynatrace.hash4j</groupId><artifactId>hash4j</artifactId></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId></dependency>
  </dependencies>
</project>
