<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>dev.ashlar</groupId><artifactId>ashlar-parent</artifactId><version>0.8.0</version></parent>
  <artifactId>examples</artifactId>
  <dependencies>
    <dependency><groupId>dev.ashlar</groupId><artifactId>client</artifactId></dependency>
  </dependencies>
  <build><plugins>
    <plugin><artifactId>maven-dependency-plugin</artifactId></plugin>
  </plugins></build>
</project>
