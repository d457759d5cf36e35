<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="9" num_updates="4" admin_epoch="0" have-quorum="1" dc-uuid="1">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="opt-stonith" name="stonith-enabled" value="false"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="n1"/>
      <node id="2" uname="n2"/>
    </nodes>
    <resources>
      <group id="www">
        <primitive id="files" class="ocf" provider="test" type="Service"/>
        <primitive id="cache" class="ocf" provider="test" type="Service"/>
        <primitive id="web" class="ocf" provider="test" type="Service"/>
      </group>
      <group id="mail">
        <primitive id="spool" class="ocf" provider="test" type="Service"/>
        <primitive id="smtp" class="ocf" provider="test" type="Service"/>
      </group>
      <clone id="ping-clone">
        <primitive id="ping" class="ocf" provider="test" type="Service"/>
      </clone>
      <primitive id="vip" class="ocf" provider="test" type="Service"/>
      <primitive id="proxy" class="ocf" provider="test" type="Service"/>
      <primitive id="db" class="ocf" provider="test" type="Service"/>
      <primitive id="report" class="ocf" provider="test" type="Service"/>
    </resources>
    <constraints>
      <rsc_location id="cli-ban-mail-on-n1" rsc="mail" role="Started" node="n1" score="-INFINITY"/>
      <rsc_colocation id="proxy-with-vip" rsc="proxy" with-rsc="vip" score="INFINITY"/>
      <rsc_order id="db-then-report" first="db" then="report"/>
    </constraints>
  </configuration>
  <status>
    <node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="1">
        <instance_attributes id="status-1">
          <nvpair id="status-1-vip" name="fail-count-vip#start_0" value="INFINITY"/>
        </instance_attributes>
      </transient_attributes>
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="files" class="ocf" provider="test" type="Service">
            <lrm_rsc_op id="files_last_failure_0" operation="monitor" interval="0" on_node="n1" call-id="1" transition-key="1:1:7:dc" op-status="0" rc-code="5" exit-reason="missing command: modprobe" rhapsody-stderr="modprobe: not found"/>
          </lrm_resource>
          <lrm_resource id="vip" class="ocf" provider="test" type="Service">
            <lrm_rsc_op id="vip_last_failure_0" operation="start" interval="0" on_node="n1" call-id="2" transition-key="2:1:0:dc" op-status="0" rc-code="5" exit-reason="[findif] failed" rhapsody-stderr="no route&#10;giving up"/>
            <lrm_rsc_op id="vip_last_0" operation="stop" interval="0" on_node="n1" call-id="3" transition-key="3:1:0:dc" op-status="0" rc-code="0"/>
          </lrm_resource>
          <lrm_resource id="db" class="ocf" provider="test" type="Service">
            <lrm_rsc_op id="db_last_failure_0" operation="start" interval="0" on_node="n1" call-id="4" transition-key="4:1:0:dc" op-status="0" rc-code="6" exit-reason="datadir is not set"/>
            <lrm_rsc_op id="db_last_0" operation="stop" interval="0" on_node="n1" call-id="5" transition-key="5:1:0:dc" op-status="0" rc-code="0"/>
          </lrm_resource>
          <lrm_resource id="ping" class="ocf" provider="test" type="Service">
            <lrm_rsc_op id="ping_last_failure_0" operation="monitor" interval="0" on_node="n1" call-id="6" transition-key="6:1:7:dc" op-status="0" rc-code="2" exit-reason="no host list"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="2">
        <instance_attributes id="status-2">
          <nvpair id="status-2-vip" name="fail-count-vip#start_0" value="INFINITY"/>
        </instance_attributes>
      </transient_attributes>
      <lrm id="2">
        <lrm_resources>
          <lrm_resource id="files" class="ocf" provider="test" type="Service">
            <lrm_rsc_op id="files_last_failure_0" operation="monitor" interval="0" on_node="n2" call-id="1" transition-key="1:1:7:dc" op-status="0" rc-code="5" exit-reason="missing command: modprobe" rhapsody-stderr="modprobe: not found"/>
          </lrm_resource>
          <lrm_resource id="vip" class="ocf" provider="test" type="Service">
            <lrm_rsc_op id="vip_last_failure_0" operation="start" interval="0" on_node="n2" call-id="2" transition-key="2:1:0:dc" op-status="2" rc-code="1"/>
            <lrm_rsc_op id="vip_last_0" operation="stop" interval="0" on_node="n2" call-id="3" transition-key="3:1:0:dc" op-status="0" rc-code="0"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
