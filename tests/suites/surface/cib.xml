<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="5" num_updates="0" admin_epoch="0" have-quorum="1" dc-uuid="1">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="cib-bootstrap-options-batch-limit" name="batch-limit" value="9"/>
        <nvpair id="cib-bootstrap-options-stonith-enabled" name="stonith-enabled" value="false"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="n1">
        <instance_attributes id="nodes-1">
          <nvpair id="nodes-1-fake" name="fake" value="1"/>
        </instance_attributes>
        <utilization id="nodes-1-utilization">
          <nvpair id="nodes-1-utilization-fake" name="fake" value="1"/>
        </utilization>
      </node>
      <node id="2" uname="n2"/>
    </nodes>
    <resources>
      <primitive id="a" class="ocf" provider="pacemaker" type="Dummy">
        <instance_attributes id="a-params">
          <nvpair id="a-params-fake" name="fake" value="1"/>
        </instance_attributes>
        <meta_attributes id="a-meta">
          <nvpair id="a-meta-priority" name="priority" value="1"/>
        </meta_attributes>
        <operations id="a-ops">
          <op id="a-monitor" name="monitor" interval="10s" timeout="20s"/>
        </operations>
      </primitive>
      <primitive id="b" class="ocf" provider="pacemaker" type="Dummy"/>
      <primitive id="c" class="ocf" provider="pacemaker" type="Dummy"/>
      <primitive id="s" class="ocf" provider="pacemaker" type="Stateful"/>
      <group id="g">
        <primitive id="g1" class="ocf" provider="pacemaker" type="Dummy"/>
        <primitive id="g2" class="ocf" provider="pacemaker" type="Dummy"/>
      </group>
      <clone id="db-clone">
        <meta_attributes id="db-meta">
          <nvpair id="db-meta-promotable" name="promotable" value="true"/>
        </meta_attributes>
        <primitive id="db" class="ocf" provider="pacemaker" type="Stateful"/>
      </clone>
      <primitive id="f1" class="stonith" type="fence_dummy">
        <operations id="f1-ops">
          <op id="f1-monitor" name="monitor" interval="10s" timeout="20s"/>
        </operations>
      </primitive>
      <primitive id="f2" class="stonith" type="fence_dummy"/>
      <template id="base" class="ocf" provider="pacemaker" type="Dummy"/>
      <bundle id="box">
        <docker image="i"/>
        <network control-port="3122">
          <port-mapping id="port" port="80"/>
        </network>
        <storage>
          <storage-mapping id="disk" source-dir="/a" target-dir="/a"/>
        </storage>
      </bundle>
    </resources>
    <constraints>
      <rsc_location id="where" rsc="a">
        <rule id="when" score="5">
          <date_expression id="since" operation="gt" start="2020-01-01"/>
        </rule>
      </rsc_location>
      <rsc_location id="cli-ban-db-clone-on-n2" rsc="db-clone" role="Started" node="n2" score="-INFINITY"/>
      <rsc_colocation id="with" rsc="c" with-rsc="g" score="5"/>
      <rsc_order id="then" first="g" then="c"/>
      <rsc_ticket id="needs" rsc="c" ticket="t"/>
    </constraints>
    <fencing-topology>
      <fencing-level id="level" target="n1" index="1" devices="f1"/>
    </fencing-topology>
    <rsc_defaults>
      <meta_attributes id="rsc-options">
        <nvpair id="rsc-options-resource-stickiness" name="resource-stickiness" value="1"/>
      </meta_attributes>
    </rsc_defaults>
    <op_defaults>
      <meta_attributes id="op-options">
        <nvpair id="op-options-timeout" name="timeout" value="60s"/>
      </meta_attributes>
    </op_defaults>
    <acls>
      <acl_role id="reader">
        <acl_permission id="reads" kind="read" xpath="/cib"/>
      </acl_role>
      <acl_role id="writer">
        <acl_permission id="writes" kind="write" xpath="/cib"/>
      </acl_role>
      <acl_target id="user1">
        <role id="reader"/>
      </acl_target>
      <acl_group id="group1">
        <role id="reader"/>
      </acl_group>
    </acls>
    <tags>
      <tag id="both">
        <obj_ref id="a"/>
        <obj_ref id="c"/>
      </tag>
    </tags>
    <alerts>
      <alert id="alarm" path="/bin/true">
        <recipient id="pager" value="p"/>
      </alert>
    </alerts>
  </configuration>
  <status>
    <node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="1">
        <instance_attributes id="status-1">
          <nvpair id="status-1-fake" name="fake" value="1"/>
        </instance_attributes>
      </transient_attributes>
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="g1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="g1_last_0" operation_key="g1_start_0" operation="start" transition-key="3:1:0:00000000-0000-0000-0000-000000000000" transition-magic="0:0;3:1:0:00000000-0000-0000-0000-000000000000" call-id="5" rc-code="0" op-status="0" interval="0"/>
          </lrm_resource>
          <lrm_resource id="db" class="ocf" provider="pacemaker" type="Stateful">
            <lrm_rsc_op id="db_last_0" operation_key="db_promote_0" operation="promote" transition-key="3:1:0:00000000-0000-0000-0000-000000000000" transition-magic="0:0;3:1:0:00000000-0000-0000-0000-000000000000" call-id="5" rc-code="0" op-status="0" interval="0"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member"/>
    <tickets>
      <ticket_state id="t" granted="false" fake="1"/>
    </tickets>
  </status>
</cib>
