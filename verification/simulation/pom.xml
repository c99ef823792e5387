<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>dev.ashlar</groupId><artifactId>ashlar-parent</artifactId><version>0.8.0</version><relativePath>../../pom.xml</relativePath></parent>
  <artifactId>simulation</artifactId>
  <properties>
    <leak.detection>disabled</leak.detection> <!-- a killed process lets go of its buffers without releasing them -->
  </properties>
  <dependencies>
    <dependency><groupId>dev.ashlar</groupId><artifactId>testing</artifactId><scope>test</scope></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>metadata-master</artifactId></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>chunk-server</artifactId></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>client</artifactId></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>cli</artifactId></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>volume</artifactId></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-jdk14</artifactId></dependency>
    <dependency><groupId>commons-cli</groupId><artifactId>commons-cli</artifactId></dependency>
  </dependencies>
  <build><plugins>
    <!-- The servers' test doubles, which their jars leave out. -->
    <plugin><groupId>org.codehaus.mojo</groupId><artifactId>build-helper-maven-plugin</artifactId><executions><execution>
      <goals><goal>add-source</goal></goals><configuration><sources>
        <source>../../metadata-master/src/fixtures/java</source><source>../../chunk-server/src/fixtures/java</source>
      </sources></configuration>
    </execution></executions></plugin>
    <plugin><artifactId>maven-jar-plugin</artifactId><configuration><archive><manifest>
      <mainClass>dev.ashlar.simulation.Main</mainClass><addClasspath>true</addClasspath>
    </manifest></archive></configuration></plugin>
    <plugin><artifactId>maven-dependency-plugin</artifactId></plugin>
    <plugin><artifactId>maven-surefire-plugin</artifactId><configuration><systemPropertyVariables>
      <java.util.logging.config.file>${project.build.testOutputDirectory}/logging.properties</java.util.logging.config.file>
    </systemPropertyVariables></configuration></plugin>
  </plugins></build>
</project>
