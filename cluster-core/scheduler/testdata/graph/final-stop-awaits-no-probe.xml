<!-- A stop for good does not wait for the probes of what the resource is ordered after. -->
<cib validate-with="pacemaker-3.9" crm_feature_set="3.16.2" admin_epoch="0" epoch="1" num_updates="0" have-quorum="1" dc-uuid="n1">
  <configuration>
    <crm_config>
      <cluster_property_set id="options">
        <nvpair id="options-stonith-enabled" name="stonith-enabled" value="false" />
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="n1" uname="n1" />
      <node id="n2" uname="n2" />
    </nodes>
    <resources>
      <primitive id="ip1" class="ocf" provider="pacemaker" type="Dummy" />
      <primitive id="app1" class="ocf" provider="pacemaker" type="Dummy">
        <meta_attributes id="app1-meta_attributes">
          <nvpair id="app1-meta_attributes-target-role" name="target-role" value="Stopped" />
        </meta_attributes>
      </primitive>
    </resources>
    <constraints>
      <rsc_order id="order3" first="ip1" first-action="start" then="app1" then-action="start" />
    </constraints>
  </configuration>
  <status>
    <node_state id="n1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member" />
    <node_state id="n2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="n2">
        <lrm_resources>
          <lrm_resource id="ip1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="ip1_last_0" operation_key="ip1_start_0" operation="start" on_node="n2" transition-magic="0:0;46:1:0:00000000-0000-0000-0000-000000000000" transition-key="46:1:0:00000000-0000-0000-0000-000000000000" call-id="46" rc-code="0" op-status="0" interval="0" last-rc-change="1699990046" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="app1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="app1_last_0" operation_key="app1_start_0" operation="start" on_node="n2" transition-magic="0:0;49:1:0:00000000-0000-0000-0000-000000000000" transition-key="49:1:0:00000000-0000-0000-0000-000000000000" call-id="49" rc-code="0" op-status="0" interval="0" last-rc-change="1699990049" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
