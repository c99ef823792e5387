<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>dev.ashlar</groupId><artifactId>ashlar-parent</artifactId><version>0.5.0</version></parent>
  <artifactId>bench</artifactId>
  <dependencies>
    <dependency><groupId>dev.ashlar</groupId><artifactId>erasure</artifactId></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>client</artifactId></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>chunk-server</artifactId></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>launcher</artifactId></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>volume</artifactId></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>s3</artifactId></dependency>
    <dependency><groupId>commons-cli</groupId><artifactId>commons-cli</artifactId></dependency>
    <dependency><groupId>org.openjdk.jmh</groupId><artifactId>jmh-core</artifactId></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>testing</artifactId><scope>test</scope></dependency>
  </dependencies>
  <build><plugins>
    <plugin><artifactId>maven-compiler-plugin</artifactId><configuration>
      <annotationProcessorPaths combine.children="append">
        <path><groupId>org.openjdk.jmh</groupId><artifactId>jmh-generator-annprocess</artifactId><version>${jmh.version}</version></path>
      </annotationProcessorPaths></configuration></plugin>
    <plugin><artifactId>maven-jar-plugin</artifactId><configuration><archive><manifest>
      <mainClass>dev.ashlar.bench.Main</mainClass><addClasspath>true</addClasspath>
    </manifest></archive></configuration></plugin>
    <plugin><artifactId>maven-dependency-plugin</artifactId></plugin>
  </plugins></build>
</project>
