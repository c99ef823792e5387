<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>dev.ashlar</groupId><artifactId>ashlar-parent</artifactId><version>0.8.0</version><relativePath>../../pom.xml</relativePath></parent>
  <artifactId>testing</artifactId>
  <dependencies>
    <!-- Tests are what this is for: the other rooms have it in their tests only. -->
    <dependency><groupId>org.junit.jupiter</groupId><artifactId>junit-jupiter</artifactId><scope>compile</scope></dependency>
  </dependencies>
</project>
