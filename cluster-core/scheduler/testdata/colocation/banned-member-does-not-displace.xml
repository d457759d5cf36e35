<!-- The ban of one member does not make a resource give way to a group that avoids it. -->
<cib validate-with="pacemaker-3.9" crm_feature_set="3.16.2" admin_epoch="0" epoch="1" num_updates="0" have-quorum="1" dc-uuid="n1">
  <configuration>
    <crm_config>
      <cluster_property_set id="options">
        <nvpair id="options-stonith-enabled" name="stonith-enabled" value="false" />
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="n1" uname="n1">
        </node>
      <node id="n2" uname="n2">
        </node>
    </nodes>
    <resources>
      <primitive id="dns1" class="ocf" provider="pacemaker" type="Dummy" />
      <group id="group1">
        <primitive id="fs1" class="ocf" provider="pacemaker" type="Dummy" />
      </group>
    </resources>
    <constraints>
      <rsc_colocation id="colocation1" rsc="group1" with-rsc="dns1" score="-INFINITY" />
      <rsc_location id="location3" rsc="fs1" node="n1" score="-INFINITY" />
    </constraints>
  </configuration>
  <status>
    <node_state id="n1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="n1">
        <lrm_resources>
          <lrm_resource id="dns1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="dns1_last_0" operation_key="dns1_monitor_0" operation="monitor" on_node="n1" transition-magic="0:7;1:1:7:00000000-0000-0000-0000-000000000000" transition-key="1:1:7:00000000-0000-0000-0000-000000000000" call-id="1" rc-code="7" op-status="0" interval="0" last-rc-change="1699990001" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="fs1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="fs1_last_0" operation_key="fs1_start_0" operation="start" on_node="n1" transition-magic="0:0;9:1:0:00000000-0000-0000-0000-000000000000" transition-key="9:1:0:00000000-0000-0000-0000-000000000000" call-id="9" rc-code="0" op-status="0" interval="0" last-rc-change="1699990009" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="n2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="n2">
        <lrm_resources>
          <lrm_resource id="dns1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="dns1_last_0" operation_key="dns1_start_0" operation="start" on_node="n2" transition-magic="0:0;7:1:0:00000000-0000-0000-0000-000000000000" transition-key="7:1:0:00000000-0000-0000-0000-000000000000" call-id="7" rc-code="0" op-status="0" interval="0" last-rc-change="1699990007" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="fs1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="fs1_last_0" operation_key="fs1_monitor_0" operation="monitor" on_node="n2" transition-magic="0:7;4:1:7:00000000-0000-0000-0000-000000000000" transition-key="4:1:7:00000000-0000-0000-0000-000000000000" call-id="4" rc-code="7" op-status="0" interval="0" last-rc-change="1699990004" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <tickets>
      <ticket_state id="site" last-granted="1700000000" granted="true" />
    </tickets>
  </status>
</cib>
