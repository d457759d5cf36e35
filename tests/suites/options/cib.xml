<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="5" num_updates="0" admin_epoch="0" have-quorum="1" dc-uuid="1">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="cib-bootstrap-options-stonith-enabled" name="stonith-enabled" value="false"/>
        <nvpair id="cib-bootstrap-options-enable-acl" name="enable-acl" value="true"/>
        <nvpair id="cib-bootstrap-options-fake" name="fake" value="1"/>
        <nvpair id="cib-bootstrap-options-twice" name="twice" value="2"/>
      </cluster_property_set>
      <cluster_property_set id="more">
        <nvpair id="more-twice" name="twice" value="3"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="n1">
        <instance_attributes id="nodes-1">
          <nvpair id="nodes-1-fake" name="fake" value="11"/>
          <nvpair id="nodes-1-standby" name="standby" value="off"/>
          <nvpair id="nodes-1-master-db" name="master-db" value="12"/>
        </instance_attributes>
        <utilization id="nodes-1-utilization">
          <nvpair id="nodes-1-utilization-fake" name="fake" value="13"/>
        </utilization>
      </node>
      <node id="2" uname="n2">
        <instance_attributes id="nodes-2">
          <nvpair id="nodes-2-fake" name="fake" value="21"/>
          <nvpair id="nodes-2-standby" name="standby" value="off"/>
          <nvpair id="nodes-2-master-db" name="master-db" value="22"/>
        </instance_attributes>
        <utilization id="nodes-2-utilization">
          <nvpair id="nodes-2-utilization-fake" name="fake" value="23"/>
        </utilization>
      </node>
    </nodes>
    <resources>
      <primitive id="a" class="ocf" provider="pacemaker" type="Dummy" description="first">
        <instance_attributes id="a-params">
          <nvpair id="a-params-fake" name="fake" value="1"/>
          <nvpair id="a-params-twice" name="twice" value="2"/>
        </instance_attributes>
        <instance_attributes id="a-more" score="5">
          <rule id="on-n2" score="0">
            <expression id="is-n2" attribute="#uname" operation="eq" value="n2"/>
          </rule>
          <nvpair id="a-more-twice" name="twice" value="3"/>
        </instance_attributes>
        <meta_attributes id="a-meta">
          <nvpair id="a-meta-fake" name="fake" value="4"/>
        </meta_attributes>
        <utilization id="a-load">
          <nvpair id="a-load-fake" name="fake" value="5"/>
        </utilization>
        <operations>
          <op id="a-monitor" name="monitor" interval="10s"/>
        </operations>
      </primitive>
      <primitive id="b" class="ocf" provider="pacemaker" type="Dummy">
        <operations>
          <op id="b-monitor" name="monitor" interval="10s"/>
        </operations>
      </primitive>
      <primitive id="c" class="ocf" provider="pacemaker" type="Dummy"/>
      <primitive id="d" template="base"/>
      <template id="base" class="ocf" provider="pacemaker" type="Dummy"/>
      <group id="g">
        <primitive id="g1" class="ocf" provider="pacemaker" type="Dummy">
          <meta_attributes id="g1-meta">
            <nvpair id="g1-meta-fake" name="fake" value="6"/>
          </meta_attributes>
        </primitive>
        <primitive id="g2" class="ocf" provider="pacemaker" type="Dummy"/>
      </group>
      <clone id="db-clone">
        <meta_attributes id="db-meta">
          <nvpair id="db-meta-promotable" name="promotable" value="true"/>
          <nvpair id="db-meta-fake" name="fake" value="7"/>
        </meta_attributes>
        <primitive id="db" class="ocf" provider="pacemaker" type="Stateful"/>
      </clone>
    </resources>
    <constraints>
      <rsc_location id="where" rsc="c">
        <rule id="when" score="5">
          <date_expression id="since" operation="gt" start="2020-01-01"/>
        </rule>
      </rsc_location>
      <rsc_location id="cli-prefer-a" rsc="a" role="Started" node="n1" score="INFINITY"/>
      <rsc_location id="cli-ban-a-on-n2" rsc="a" role="Started" node="n2" score="-INFINITY"/>
      <rsc_location id="cli-ban-c-on-n2" rsc="c" role="Started">
        <rule id="cli-ban-c-on-n2-rule" score="-INFINITY" boolean-op="and">
          <expression id="cli-ban-c-on-n2-expr" attribute="#uname" operation="eq" value="n2" type="string"/>
          <date_expression id="cli-ban-c-on-n2-lifetime" operation="lt" end="2020-01-01 00:00:00Z"/>
        </rule>
      </rsc_location>
      <rsc_location id="cli-ban-db-clone-on-n2" rsc="db-clone" role="Promoted">
        <rule id="cli-ban-db-clone-on-n2-rule" score="-INFINITY" boolean-op="and">
          <expression id="cli-ban-db-clone-on-n2-expr" attribute="#uname" operation="eq" value="n2" type="string"/>
          <date_expression id="cli-ban-db-clone-on-n2-lifetime" operation="lt" end="2020-01-01 00:00:00Z"/>
        </rule>
      </rsc_location>
      <rsc_colocation id="c-with-a" rsc="c" with-rsc="a" score="5"/>
      <rsc_colocation id="g-with-c" rsc="g" with-rsc="c" score="5"/>
      <rsc_ticket id="needs-t" rsc="c" ticket="t"/>
      <rsc_ticket id="needs-u" rsc="d" ticket="u"/>
    </constraints>
    <rsc_defaults>
      <meta_attributes id="rsc-options">
        <nvpair id="rsc-options-fake" name="fake" value="8"/>
      </meta_attributes>
    </rsc_defaults>
    <acls>
      <acl_role id="reader">
        <acl_permission id="reads" kind="read" xpath="//resources"/>
      </acl_role>
      <acl_target id="nobody">
        <role id="reader"/>
      </acl_target>
    </acls>
  </configuration>
  <status>
    <node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="1">
        <instance_attributes id="status-1">
          <nvpair id="status-1-fake" name="fake" value="14"/>
          <nvpair id="status-1-master-db" name="master-db" value="25"/>
          <nvpair id="status-1-count" name="fail-count-a#monitor_10000" value="1"/>
        </instance_attributes>
      </transient_attributes>
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="a" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="a_last_0" operation_key="a_start_0" operation="start" transition-key="1:1:0:00000000-0000-0000-0000-000000000000" transition-magic="0:0;1:1:0:00000000-0000-0000-0000-000000000000" call-id="1" rc-code="0" op-status="0" interval="0" last-rc-change="1700000000" exec-time="1" queue-time="0"/>
            <lrm_rsc_op id="a_monitor_10000" operation_key="a_monitor_10000" operation="monitor" transition-key="2:1:0:00000000-0000-0000-0000-000000000000" transition-magic="0:0;2:1:0:00000000-0000-0000-0000-000000000000" call-id="2" rc-code="0" op-status="0" interval="10000" last-rc-change="1700000000" exec-time="1" queue-time="0"/>
          </lrm_resource>
          <lrm_resource id="db" class="ocf" provider="pacemaker" type="Stateful">
            <lrm_rsc_op id="db_last_0" operation_key="db_promote_0" operation="promote" transition-key="3:1:0:00000000-0000-0000-0000-000000000000" transition-magic="0:0;3:1:0:00000000-0000-0000-0000-000000000000" call-id="3" rc-code="0" op-status="0" interval="0" last-rc-change="1700000000" exec-time="1" queue-time="0"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="2">
        <instance_attributes id="status-2">
          <nvpair id="status-2-fake" name="fake" value="24"/>
          <nvpair id="status-2-master-db" name="master-db" value="15"/>
          <nvpair id="status-2-count" name="fail-count-a#monitor_10000" value="2"/>
        </instance_attributes>
      </transient_attributes>
      <lrm id="2">
        <lrm_resources>
          <lrm_resource id="g1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="g1_last_0" operation_key="g1_start_0" operation="start" transition-key="1:1:0:00000000-0000-0000-0000-000000000000" transition-magic="0:0;1:1:0:00000000-0000-0000-0000-000000000000" call-id="1" rc-code="0" op-status="0" interval="0" last-rc-change="1700000000" exec-time="1" queue-time="0"/>
          </lrm_resource>
          <lrm_resource id="db" class="ocf" provider="pacemaker" type="Stateful">
            <lrm_rsc_op id="db_last_0" operation_key="db_start_0" operation="start" transition-key="2:1:0:00000000-0000-0000-0000-000000000000" transition-magic="0:0;2:1:0:00000000-0000-0000-0000-000000000000" call-id="2" rc-code="0" op-status="0" interval="0" last-rc-change="1700000000" exec-time="1" queue-time="0"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <tickets>
      <ticket_state id="t" granted="true" fake="1"/>
      <ticket_state id="u" granted="false" standby="true"/>
    </tickets>
  </status>
</cib>
