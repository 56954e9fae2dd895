<configuration>
  <appender name="console" class="ch.qos.logback.core.ConsoleAppender">
    <encoder>
      <pattern>%d{HH:mm:ss.SSS} %-5level [%thread] %logger{0}: %msg%n</pattern>
    </encoder>
  </appender>
  <!-- JRaft logs each step of an election, and logs harmless events as errors. Set a lower level to debug a test. -->
  <logger name="com.alipay.sofa.jraft" level="${jraft.log:-OFF}"/>
  <!-- The tests refuse connections, and stop machines, on purpose. -->
  <logger name="dev.varve.replication.transport" level="${transport.log:-OFF}"/>
  <logger name="dev.varve" level="${varve.log:-OFF}"/>
  <root level="WARN">
    <appender-ref ref="console"/>
  </root>
</configuration>
