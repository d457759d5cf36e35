<!-- A cloned group is not promoted while a member of another instance stays promoted. -->
<cib validate-with="pacemaker-3.9" crm_feature_set="3.16.0" admin_epoch="0" epoch="1" num_updates="0" have-quorum="1" dc-uuid="1">
  <configuration>
    <crm_config>
      <cluster_property_set id="options"><nvpair id="options-stonith-enabled" name="stonith-enabled" value="false"/></cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="n1"/>
      <node id="2" uname="n2"/>
    </nodes>
    <resources>
      <clone id="c"><meta_attributes id="c-meta"><nvpair id="c-promotable" name="promotable" value="true"/></meta_attributes><group id="g"><primitive id="d" class="ocf" provider="pacemaker" type="Stateful"/><primitive id="e" class="ocf" provider="pacemaker" type="Stateful"/></group></clone>
      <primitive id="z" class="ocf" provider="pacemaker" type="Stateful"/>
    </resources>
    <constraints>
      <rsc_order id="c-then-z" first="c" then="z" first-action="promote" then-action="start"/>
    </constraints>
  </configuration>
  <status>
    <node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="1"><instance_attributes id="n1-state"><nvpair id="n1-master-d" name="master-d" value="5"/><nvpair id="n1-master-e" name="master-e" value="5"/></instance_attributes></transient_attributes>
      <lrm id="1"><lrm_resources>
        <lrm_resource id="d" class="ocf" provider="pacemaker" type="Stateful"><lrm_rsc_op id="d_last_0" operation_key="d_promote_0" operation="promote" interval="0" call-id="1" rc-code="0" op-status="0" transition-key="1:1:0:own" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/></lrm_resource>
        <lrm_resource id="e" class="ocf" provider="pacemaker" type="Stateful"><lrm_rsc_op id="e_last_0" operation_key="e_promote_0" operation="promote" interval="0" call-id="1" rc-code="0" op-status="0" transition-key="1:1:0:own" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/></lrm_resource>
        <lrm_resource id="z" class="ocf" provider="pacemaker" type="Stateful"><lrm_rsc_op id="z_last_0" operation_key="z_stop_0" operation="stop" interval="0" call-id="1" rc-code="1" op-status="0" transition-key="1:1:0:own" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/></lrm_resource>
      </lrm_resources></lrm>
    </node_state>
    <node_state id="2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="2"><instance_attributes id="n2-state"><nvpair id="n2-master-d" name="master-d" value="10"/><nvpair id="n2-master-e" name="master-e" value="10"/></instance_attributes></transient_attributes>
      <lrm id="2"><lrm_resources>
        <lrm_resource id="d" class="ocf" provider="pacemaker" type="Stateful"><lrm_rsc_op id="d_last_0" operation_key="d_start_0" operation="start" interval="0" call-id="1" rc-code="0" op-status="0" transition-key="1:1:0:own" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/></lrm_resource>
        <lrm_resource id="e" class="ocf" provider="pacemaker" type="Stateful"><lrm_rsc_op id="e_last_0" operation_key="e_start_0" operation="start" interval="0" call-id="1" rc-code="0" op-status="0" transition-key="1:1:0:own" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/></lrm_resource>
        <lrm_resource id="z" class="ocf" provider="pacemaker" type="Stateful"><lrm_rsc_op id="z_last_0" operation_key="z_monitor_0" operation="monitor" interval="0" call-id="1" rc-code="7" op-status="0" transition-key="1:1:7:own" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/></lrm_resource>
      </lrm_resources></lrm>
    </node_state>
  </status>
</cib>
