<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>dev.ashlar</groupId><artifactId>ashlar-parent</artifactId><version>0.8.0</version></parent>
  <artifactId>host</artifactId>
  <dependencies>
    <dependency><groupId>dev.ashlar</groupId><artifactId>maintenance</artifactId></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>metadata-master</artifactId></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>chunk-server</artifactId></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>client</artifactId></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>cli</artifactId></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>volume</artifactId></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>replication</artifactId></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>monitor</artifactId></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>pki</artifactId></dependency>
    <dependency><groupId>commons-cli</groupId><artifactId>commons-cli</artifactId></dependency>
    <dependency><groupId>dev.ashlar</groupId><artifactId>testing</artifactId><scope>test</scope></dependency>
  </dependencies>
</project>
