<!-- Unlike in Pacemaker, a resource migrates to another promoted instance before its own is demoted. -->
<cib validate-with="pacemaker-3.9" crm_feature_set="3.16.2" admin_epoch="0" epoch="1" num_updates="0" have-quorum="1" dc-uuid="n1">
  <configuration>
    <crm_config>
      <cluster_property_set id="options">
        <nvpair id="options-stonith-enabled" name="stonith-enabled" value="false" />
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="n2" uname="n2">
        </node>
      <node id="n3" uname="n3">
        </node>
    </nodes>
    <resources>
      <clone id="data-clone1">
        <primitive id="data1" class="ocf" provider="pacemaker" type="Stateful" />
        <meta_attributes id="data-clone1-meta_attributes">
          <nvpair id="data-clone1-meta_attributes-promotable" name="promotable" value="true" />
        </meta_attributes>
      </clone>
      <primitive id="vm1" class="ocf" provider="pacemaker" type="Dummy">
        <meta_attributes id="vm1-meta_attributes">
          <nvpair id="vm1-meta_attributes-allow-migrate" name="allow-migrate" value="true" />
        </meta_attributes>
      </primitive>
    </resources>
    <constraints>
      <rsc_order id="order1" first="data-clone1" first-action="promote" then="vm1" then-action="start" />
    </constraints>
  </configuration>
  <status>
    <node_state id="n2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="n2">
        <lrm_resources>
          <lrm_resource id="data1" class="ocf" provider="pacemaker" type="Stateful">
            <lrm_rsc_op id="data1_last_0" operation_key="data1_promote_0" operation="promote" on_node="n2" transition-magic="0:0;31:1:0:00000000-0000-0000-0000-000000000000" transition-key="31:1:0:00000000-0000-0000-0000-000000000000" call-id="31" rc-code="0" op-status="0" interval="0" last-rc-change="1699990031" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="vm1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="vm1_last_0" operation_key="vm1_start_0" operation="start" on_node="n2" transition-magic="0:0;33:1:0:00000000-0000-0000-0000-000000000000" transition-key="33:1:0:00000000-0000-0000-0000-000000000000" call-id="33" rc-code="0" op-status="0" interval="0" last-rc-change="1699990033" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
        </lrm_resources>
      </lrm>
      <transient_attributes id="n2">
        <instance_attributes id="status-n2">
          <nvpair id="status-n2-shutdown" name="shutdown" value="1700000000" />
        </instance_attributes>
      </transient_attributes>
    </node_state>
    <node_state id="n3" uname="n3" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="n3">
        <lrm_resources>
          <lrm_resource id="data1" class="ocf" provider="pacemaker" type="Stateful">
            <lrm_rsc_op id="data1_last_0" operation_key="data1_promote_0" operation="promote" on_node="n3" transition-magic="0:0;27:1:0:00000000-0000-0000-0000-000000000000" transition-key="27:1:0:00000000-0000-0000-0000-000000000000" call-id="27" rc-code="0" op-status="0" interval="0" last-rc-change="1699990027" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="vm1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="vm1_last_0" operation_key="vm1_monitor_0" operation="monitor" on_node="n3" transition-magic="0:7;9:1:7:00000000-0000-0000-0000-000000000000" transition-key="9:1:7:00000000-0000-0000-0000-000000000000" call-id="9" rc-code="7" op-status="0" interval="0" last-rc-change="1699990009" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
        </lrm_resources>
      </lrm>
      <transient_attributes id="n3">
        <instance_attributes id="status-n3">
          <nvpair id="status-n3-master-data1" name="master-data1" value="10" />
        </instance_attributes>
      </transient_attributes>
    </node_state>
  </status>
</cib>
