<!-- What follows a group only in its promoted role does not count for the room that the group needs. -->
<cib validate-with="pacemaker-3.9" crm_feature_set="3.16.2" admin_epoch="0" epoch="1" num_updates="0" have-quorum="1" dc-uuid="n1">
  <configuration>
    <crm_config>
      <cluster_property_set id="options">
        <nvpair id="options-placement-strategy" name="placement-strategy" value="balanced" />
        <nvpair id="options-stonith-enabled" name="stonith-enabled" value="false" />
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="n2" uname="n2">
        <utilization id="n2-utilization">
          <nvpair id="n2-utilization-memory" name="memory" value="4" />
        </utilization>
      </node>
      <node id="n3" uname="n3">
        <utilization id="n3-utilization">
          <nvpair id="n3-utilization-memory" name="memory" value="8" />
        </utilization>
      </node>
    </nodes>
    <resources>
      <clone id="data-clone1">
        <primitive id="data1" class="ocf" provider="pacemaker" type="Stateful">
          <utilization id="data1-utilization">
            <nvpair id="data1-utilization-memory" name="memory" value="1" />
          </utilization>
        </primitive>
        <meta_attributes id="data-clone1-meta_attributes">
          <nvpair id="data-clone1-meta_attributes-promotable" name="promotable" value="true" />
        </meta_attributes>
      </clone>
      <group id="group1">
        <primitive id="fs1" class="ocf" provider="pacemaker" type="Dummy">
          <utilization id="fs1-utilization">
            <nvpair id="fs1-utilization-memory" name="memory" value="4" />
          </utilization>
        </primitive>
        <primitive id="ip1" class="ocf" provider="pacemaker" type="Dummy">
          <utilization id="ip1-utilization">
            <nvpair id="ip1-utilization-memory" name="memory" value="4" />
          </utilization>
        </primitive>
      </group>
    </resources>
    <constraints>
      <rsc_colocation id="colocation1" rsc="data-clone1" rsc-role="Promoted" with-rsc="group1" score="INFINITY" />
    </constraints>
    <rsc_defaults>
      <meta_attributes id="defaults">
        <nvpair id="defaults-resource-stickiness" name="resource-stickiness" value="INFINITY" />
      </meta_attributes>
    </rsc_defaults>
  </configuration>
  <status>
    <node_state id="n2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="n2">
        <lrm_resources>
          <lrm_resource id="data1" class="ocf" provider="pacemaker" type="Stateful">
            <lrm_rsc_op id="data1_last_0" operation_key="data1_stop_0" operation="stop" on_node="n2" transition-magic="0:0;21:1:0:00000000-0000-0000-0000-000000000000" transition-key="21:1:0:00000000-0000-0000-0000-000000000000" call-id="21" rc-code="0" op-status="0" interval="0" last-rc-change="1699990021" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="fs1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="fs1_last_0" operation_key="fs1_start_0" operation="start" on_node="n2" transition-magic="0:0;22:1:0:00000000-0000-0000-0000-000000000000" transition-key="22:1:0:00000000-0000-0000-0000-000000000000" call-id="22" rc-code="0" op-status="0" interval="0" last-rc-change="1699990022" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="ip1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="ip1_last_0" operation_key="ip1_monitor_0" operation="monitor" on_node="n2" transition-magic="0:7;11:1:7:00000000-0000-0000-0000-000000000000" transition-key="11:1:7:00000000-0000-0000-0000-000000000000" call-id="11" rc-code="7" op-status="0" interval="0" last-rc-change="1699990011" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="n3" uname="n3" in_ccm="true" crmd="online" join="member" expected="member" />
  </status>
</cib>
