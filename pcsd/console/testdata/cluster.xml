<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0" have-quorum="1" dc-uuid="1">
  <configuration>
    <crm_config/>
    <nodes>
      <node id="1" uname="n1"/>
      <node id="2" uname="&lt;i>n2"/>
    </nodes>
    <resources>
      <primitive id="db" class="ocf" provider="test" type="Service" description="&lt;i>orders"/>
      <primitive id="web" class="ocf" provider="test" type="Service">
        <instance_attributes id="web-parameters">
          <nvpair id="web-port" name="port" value="80"/>
        </instance_attributes>
        <operations>
          <op id="web-monitor" name="monitor" interval="10s" description="two words"/>
        </operations>
      </primitive>
    </resources>
    <constraints>
      <rsc_location id="home" rsc="db" node="&lt;i>n2" score="50"/>
    </constraints>
  </configuration>
  <status>
    <node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="db" class="ocf" provider="test" type="Service">
            <lrm_rsc_op id="db_last_failure_0" operation="start" interval="0" on_node="n1" call-id="1" transition-key="1:1:0:dc" op-status="0" rc-code="6" rhapsody-stderr="&lt;i>disk full"/>
            <lrm_rsc_op id="db_last_0" operation="stop" interval="0" on_node="n1" call-id="2" transition-key="2:1:0:dc" op-status="0" rc-code="0"/>
          </lrm_resource>
          <lrm_resource id="web" class="ocf" provider="test" type="Service">
            <lrm_rsc_op id="web_last_0" operation="start" interval="0" on_node="n1" call-id="3" transition-key="3:1:0:dc" op-status="0" rc-code="0"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
