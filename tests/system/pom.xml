<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>dev.varve</groupId>
    <artifactId>varve-parent</artifactId>
    <version>0.7.0</version>
    <relativePath>../../pom.xml</relativePath>
  </parent>

  <artifactId>varve-system-tests</artifactId>
  <name>Varve: System tests</name>
  <description>Tests of the whole, with real processes; and the tests of the architecture.</description>

  <dependencies>
    <dependency>
      <groupId>dev.varve</groupId>
      <artifactId>varve-cli</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>dev.varve</groupId>
      <artifactId>varve-embedded</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>dev.varve</groupId>
      <artifactId>varve-testkit</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>dev.varve</groupId>
      <artifactId>varve-client</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>com.tngtech.archunit</groupId>
      <artifactId>archunit</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>io.netty</groupId>
      <artifactId>netty-pkitesting</artifactId>
      <scope>test</scope>
    </dependency>
    <!-- Named by classes that tests use. -->
    <dependency>
      <groupId>com.google.errorprone</groupId>
      <artifactId>error_prone_annotations</artifactId>
      <scope>test</scope>
    </dependency>
  </dependencies>

  <profiles>
    <profile>
      <id>chaos</id>
      <properties>
        <minutes>10</minutes>
        <!-- Empty: a fresh one. -->
        <seed></seed>
        <!-- Empty: three, or five with shards. -->
        <nodes></nodes>
        <shards>false</shards>
        <skew>false</skew>
        <clients>32</clients>
        <!-- Empty: all kinds. -->
        <faults></faults>
      </properties>
      <build>
        <plugins>
          <plugin>
            <groupId>org.apache.maven.plugins</groupId>
            <artifactId>maven-surefire-plugin</artifactId>
            <configuration>
              <skipTests>false</skipTests>
              <test>ChaosTest</test>
              <systemPropertyVariables>
                <varve.chaos.minutes>${minutes}</varve.chaos.minutes>
                <varve.seed>${seed}</varve.seed>
                <varve.chaos.nodes>${nodes}</varve.chaos.nodes>
                <varve.shards>${shards}</varve.shards>
                <varve.chaos.skew>${skew}</varve.chaos.skew>
                <varve.chaos.clients>${clients}</varve.chaos.clients>
                <varve.chaos.faults>${faults}</varve.chaos.faults>
              </systemPropertyVariables>
            </configuration>
          </plugin>
        </plugins>
      </build>
    </profile>
  </profiles>
</project>
