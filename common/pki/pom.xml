<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>dev.ashlar</groupId><artifactId>ashlar-parent</artifactId><version>0.8.0</version><relativePath>../../pom.xml</relativePath></parent>
  <artifactId>pki</artifactId>
  <dependencies>
    <dependency><groupId>dev.ashlar</groupId><artifactId>protocol</artifactId></dependency>
    <dependency><groupId>org.bouncycastle</groupId><artifactId>bcpkix-jdk18on</artifactId></dependency>
  </dependencies>
</project>
