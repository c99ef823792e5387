<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>dev.ashlar</groupId><artifactId>ashlar-parent</artifactId><version>0.8.0</version><relativePath>../../pom.xml</relativePath></parent>
  <artifactId>erasure</artifactId>
  <properties>
    <test.jit.flags/> <!-- the vector kernels need C2 -->
  </properties>
  <dependencies>
    <dependency><groupId>dev.ashlar</groupId><artifactId>testing</artifactId><scope>test</scope></dependency>
  </dependencies>
</project>
