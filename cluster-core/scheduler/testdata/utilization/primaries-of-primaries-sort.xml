<!-- The bans of indirect primaries count for who chooses first, on the node with most capacity first. -->
<cib validate-with="pacemaker-3.9" crm_feature_set="3.16.2" admin_epoch="0" epoch="1" num_updates="0" have-quorum="1" dc-uuid="n1">
  <configuration>
    <crm_config>
      <cluster_property_set id="options">
        <nvpair id="options-placement-strategy" name="placement-strategy" value="balanced" />
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="n1" uname="n1">
        </node>
      <node id="n3" uname="n3">
        <utilization id="n3-utilization">
          <nvpair id="n3-utilization-memory" name="memory" value="8" />
        </utilization>
      </node>
      <node id="n4" uname="n4">
        <utilization id="n4-utilization">
          <nvpair id="n4-utilization-memory" name="memory" value="8" />
        </utilization>
      </node>
    </nodes>
    <resources>
      <primitive id="fence1" class="stonith" type="fence_dummy" />
      <primitive id="dns1" class="ocf" provider="pacemaker" type="Dummy" />
      <clone id="dlm-clone1">
        <primitive id="dlm1" class="ocf" provider="pacemaker" type="Dummy" />
      </clone>
      <clone id="gfs-clone1">
        <primitive id="gfs1" class="ocf" provider="pacemaker" type="Dummy" />
      </clone>
      <group id="group1">
        <primitive id="ip1" class="ocf" provider="pacemaker" type="Dummy" />
      </group>
    </resources>
    <constraints>
      <rsc_colocation id="colocation2" rsc="gfs-clone1" with-rsc="dlm-clone1" score="INFINITY" />
      <rsc_colocation id="colocation3" rsc="group1" with-rsc="gfs-clone1" score="INFINITY" />
      <rsc_location id="location3" rsc="ip1" node="n1" score="INFINITY" />
    </constraints>
    <rsc_defaults>
      <meta_attributes id="defaults">
        <nvpair id="defaults-migration-threshold" name="migration-threshold" value="1" />
      </meta_attributes>
    </rsc_defaults>
  </configuration>
  <status>
    <node_state id="n1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="n1">
        <lrm_resources>
          <lrm_resource id="fence1" class="stonith" type="fence_dummy">
            <lrm_rsc_op id="fence1_last_0" operation_key="fence1_monitor_0" operation="monitor" on_node="n1" transition-magic="0:7;1:1:7:00000000-0000-0000-0000-000000000000" transition-key="1:1:7:00000000-0000-0000-0000-000000000000" call-id="1" rc-code="7" op-status="0" interval="0" last-rc-change="1699990001" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="dns1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="dns1_last_0" operation_key="dns1_monitor_0" operation="monitor" on_node="n1" transition-magic="0:7;5:1:7:00000000-0000-0000-0000-000000000000" transition-key="5:1:7:00000000-0000-0000-0000-000000000000" call-id="5" rc-code="7" op-status="0" interval="0" last-rc-change="1699990005" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="dlm1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="dlm1_last_0" operation_key="dlm1_start_0" operation="start" on_node="n1" transition-magic="0:0;44:1:0:00000000-0000-0000-0000-000000000000" transition-key="44:1:0:00000000-0000-0000-0000-000000000000" call-id="44" rc-code="0" op-status="0" interval="0" last-rc-change="1699990044" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="gfs1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="gfs1_last_0" operation_key="gfs1_start_0" operation="start" on_node="n1" transition-magic="0:0;49:1:0:00000000-0000-0000-0000-000000000000" transition-key="49:1:0:00000000-0000-0000-0000-000000000000" call-id="49" rc-code="0" op-status="0" interval="0" last-rc-change="1699990049" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="ip1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="ip1_last_0" operation_key="ip1_monitor_0" operation="monitor" on_node="n1" transition-magic="0:7;25:1:7:00000000-0000-0000-0000-000000000000" transition-key="25:1:7:00000000-0000-0000-0000-000000000000" call-id="25" rc-code="7" op-status="0" interval="0" last-rc-change="1699990025" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="n3" uname="n3" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="n3">
        <lrm_resources>
          <lrm_resource id="fence1" class="stonith" type="fence_dummy">
            <lrm_rsc_op id="fence1_last_0" operation_key="fence1_start_0" operation="start" on_node="n3" transition-magic="0:0;63:1:0:00000000-0000-0000-0000-000000000000" transition-key="63:1:0:00000000-0000-0000-0000-000000000000" call-id="63" rc-code="0" op-status="0" interval="0" last-rc-change="1699990063" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="dns1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="dns1_last_0" operation_key="dns1_start_0" operation="start" on_node="n3" transition-magic="0:0;34:1:0:00000000-0000-0000-0000-000000000000" transition-key="34:1:0:00000000-0000-0000-0000-000000000000" call-id="34" rc-code="0" op-status="0" interval="0" last-rc-change="1699990034" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="dlm1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="dlm1_last_0" operation_key="dlm1_start_0" operation="start" on_node="n3" transition-magic="0:0;42:1:0:00000000-0000-0000-0000-000000000000" transition-key="42:1:0:00000000-0000-0000-0000-000000000000" call-id="42" rc-code="0" op-status="0" interval="0" last-rc-change="1699990042" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="gfs1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="gfs1_last_0" operation_key="gfs1_start_0" operation="start" on_node="n3" transition-magic="0:0;48:1:0:00000000-0000-0000-0000-000000000000" transition-key="48:1:0:00000000-0000-0000-0000-000000000000" call-id="48" rc-code="0" op-status="0" interval="0" last-rc-change="1699990048" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="ip1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="ip1_last_0" operation_key="ip1_monitor_0" operation="monitor" on_node="n3" transition-magic="0:7;27:1:7:00000000-0000-0000-0000-000000000000" transition-key="27:1:7:00000000-0000-0000-0000-000000000000" call-id="27" rc-code="7" op-status="0" interval="0" last-rc-change="1699990027" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
        </lrm_resources>
      </lrm>
      <transient_attributes id="n3">
        <instance_attributes id="status-n3">
          <nvpair id="status-n3-fail-count-dlm1monitor_10000" name="fail-count-dlm1#monitor_10000" value="1" />
        </instance_attributes>
      </transient_attributes>
    </node_state>
    <node_state id="n4" uname="n4" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="n4">
        <lrm_resources>
          <lrm_resource id="fence1" class="stonith" type="fence_dummy">
            <lrm_rsc_op id="fence1_last_0" operation_key="fence1_stop_0" operation="stop" on_node="n4" transition-magic="0:0;62:1:0:00000000-0000-0000-0000-000000000000" transition-key="62:1:0:00000000-0000-0000-0000-000000000000" call-id="62" rc-code="0" op-status="0" interval="0" last-rc-change="1699990062" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="dns1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="dns1_last_0" operation_key="dns1_monitor_0" operation="monitor" on_node="n4" transition-magic="0:7;8:1:7:00000000-0000-0000-0000-000000000000" transition-key="8:1:7:00000000-0000-0000-0000-000000000000" call-id="8" rc-code="7" op-status="0" interval="0" last-rc-change="1699990008" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="dlm1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="dlm1_last_0" operation_key="dlm1_start_0" operation="start" on_node="n4" transition-magic="0:0;38:1:0:00000000-0000-0000-0000-000000000000" transition-key="38:1:0:00000000-0000-0000-0000-000000000000" call-id="38" rc-code="0" op-status="0" interval="0" last-rc-change="1699990038" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="gfs1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="gfs1_last_0" operation_key="gfs1_start_0" operation="start" on_node="n4" transition-magic="0:0;46:1:0:00000000-0000-0000-0000-000000000000" transition-key="46:1:0:00000000-0000-0000-0000-000000000000" call-id="46" rc-code="0" op-status="0" interval="0" last-rc-change="1699990046" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="ip1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="ip1_last_0" operation_key="ip1_start_0" operation="start" on_node="n4" transition-magic="0:0;56:1:0:00000000-0000-0000-0000-000000000000" transition-key="56:1:0:00000000-0000-0000-0000-000000000000" call-id="56" rc-code="0" op-status="0" interval="0" last-rc-change="1699990056" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
