<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>dev.ashlar</groupId><artifactId>ashlar-parent</artifactId><version>0.8.0</version><relativePath>../../pom.xml</relativePath></parent>
  <artifactId>monitor</artifactId>
  <dependencies>
    <dependency><groupId>dev.ashlar</groupId><artifactId>http</artifactId></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>metadata-master</artifactId></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>chunk-server</artifactId></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>client</artifactId></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>cli</artifactId></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>volume</artifactId></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>replication</artifactId></dependency>
    <dependency><groupId>io.prometheus</groupId><artifactId>prometheus-metrics-core</artifactId></dependency>
    <dependency><groupId>io.prometheus</groupId><artifactId>prometheus-metrics-exposition-textformats</artifactId></dependency>
    <dependency><groupId>io.prometheus</groupId><artifactId>prometheus-metrics-instrumentation-jvm</artifactId></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId></dependency>
  </dependencies>
</project>
