<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>dev.ashlar</groupId><artifactId>ashlar-parent</artifactId><version>0.8.0</version><relativePath>../../pom.xml</relativePath></parent>
  <artifactId>torture</artifactId>
  <dependencies>
    <dependency><groupId>dev.ashlar</groupId><artifactId>client</artifactId></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>mount</artifactId></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>launcher</artifactId></dependency>
    <dependency><groupId>commons-cli</groupId><artifactId>commons-cli</artifactId></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>testing</artifactId><scope>test</scope></dependency>
  </dependencies>
  <build><plugins>
    <plugin><artifactId>maven-jar-plugin</artifactId><configuration><archive><manifest>
      <mainClass>dev.ashlar.torture.Main</mainClass><addClasspath>true</addClasspath>
    </manifest></archive></configuration></plugin>
    <plugin><artifactId>maven-dependency-plugin</artifactId></plugin>
  </plugins></build>
</project>
