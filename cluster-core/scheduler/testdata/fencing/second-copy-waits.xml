<!-- If the first node of a resource that is active twice is fenced, the other copy stops after that. -->
<cib validate-with="pacemaker-3.9" crm_feature_set="3.16.2" admin_epoch="0" epoch="1" num_updates="0" have-quorum="1" dc-uuid="n1">
  <configuration>
    <crm_config>
      <cluster_property_set id="options" />
    </crm_config>
    <nodes>
      <node id="n1" uname="n1" />
      <node id="n2" uname="n2" />
    </nodes>
    <resources>
      <primitive id="fence1" class="stonith" type="fence_dummy" />
      <primitive id="vm2" class="ocf" provider="pacemaker" type="Dummy">
        </primitive>
    </resources>
    <constraints />
  </configuration>
  <status>
    <node_state id="n1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="n1">
        <lrm_resources>
          <lrm_resource id="fence1" class="stonith" type="fence_dummy">
            <lrm_rsc_op id="fence1_last_0" operation_key="fence1_start_0" operation="start" on_node="n1" transition-magic="0:0;11:1:0:00000000-0000-0000-0000-000000000000" transition-key="11:1:0:00000000-0000-0000-0000-000000000000" call-id="11" rc-code="0" op-status="0" interval="0" last-rc-change="1699990011" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="vm2" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="vm2_last_0" operation_key="vm2_stop_0" operation="stop" on_node="n1" transition-magic="0:1;28:1:0:00000000-0000-0000-0000-000000000000" transition-key="28:1:0:00000000-0000-0000-0000-000000000000" call-id="28" rc-code="1" op-status="0" interval="0" last-rc-change="1699990028" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" migrate_source="n1" migrate_target="n2" />
            <lrm_rsc_op id="vm2_last_failure_0" operation_key="vm2_stop_0" operation="stop" on_node="n1" transition-magic="0:1;28:1:0:00000000-0000-0000-0000-000000000000" transition-key="28:1:0:00000000-0000-0000-0000-000000000000" call-id="28" rc-code="1" op-status="0" interval="0" last-rc-change="1699990028" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="n2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="n2">
        <lrm_resources>
          <lrm_resource id="fence1" class="stonith" type="fence_dummy">
            <lrm_rsc_op id="fence1_last_0" operation_key="fence1_monitor_0" operation="monitor" on_node="n2" transition-magic="0:7;2:1:7:00000000-0000-0000-0000-000000000000" transition-key="2:1:7:00000000-0000-0000-0000-000000000000" call-id="2" rc-code="7" op-status="0" interval="0" last-rc-change="1699990002" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="vm2" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="vm2_last_0" operation_key="vm2_migrate_from_0" operation="migrate_from" on_node="n2" transition-magic="0:0;27:1:0:00000000-0000-0000-0000-000000000000" transition-key="27:1:0:00000000-0000-0000-0000-000000000000" call-id="27" rc-code="0" op-status="0" interval="0" last-rc-change="1699990027" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" migrate_source="n1" migrate_target="n2" />
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <tickets>
      <ticket_state id="site" last-granted="1700000000" granted="true" />
    </tickets>
  </status>
</cib>
