<resource-agent name="Check" version="1.0">
  <version>1.1</version>
  <shortdesc lang="en">stands in for both kinds of health check</shortdesc>
  <parameters>
    <parameter name="url"><content type="string"/></parameter>
    <parameter name="port"><content type="integer"/></parameter>
    <parameter name="fail_open"><content type="boolean" default="false"/></parameter>
  </parameters>
  <actions>
    <action name="start" timeout="60s"/>
    <action name="stop" timeout="20s"/>
    <action name="monitor" timeout="30s" interval="10s"/>
  </actions>
</resource-agent>
