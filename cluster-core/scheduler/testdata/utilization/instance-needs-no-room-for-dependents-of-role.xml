<!-- An instance needs no room for what is colocated with the promoted role. -->
<cib validate-with="pacemaker-3.9" crm_feature_set="3.16.2" admin_epoch="0" epoch="1" num_updates="0" have-quorum="1" dc-uuid="n1">
  <configuration>
    <crm_config>
      <cluster_property_set id="options">
        <nvpair id="options-stonith-enabled" name="stonith-enabled" value="false" />
        <nvpair id="options-placement-strategy" name="placement-strategy" value="minimal" />
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="n1" uname="n1" />
      <node id="n2" uname="n2" />
      <node id="n3" uname="n3">
        <utilization id="n3-utilization">
          <nvpair id="n3-utilization-cpu" name="cpu" value="4" />
        </utilization>
      </node>
    </nodes>
    <resources>
      <primitive id="fs1" class="ocf" provider="pacemaker" type="Dummy">
        <utilization id="fs1-utilization">
          <nvpair id="fs1-utilization-cpu" name="cpu" value="1" />
        </utilization>
      </primitive>
      <clone id="data-clone1">
        <primitive id="data1" class="ocf" provider="pacemaker" type="Stateful" />
        <meta_attributes id="data-clone1-meta_attributes">
          <nvpair id="data-clone1-meta_attributes-promotable" name="promotable" value="true" />
          <nvpair id="data-clone1-meta_attributes-clone-max" name="clone-max" value="2" />
        </meta_attributes>
      </clone>
    </resources>
    <constraints>
      <rsc_colocation id="colocation1" rsc="fs1" with-rsc="data-clone1" with-rsc-role="Promoted" score="INFINITY" />
    </constraints>
  </configuration>
  <status>
    <node_state id="n1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="n1">
        <lrm_resources>
          <lrm_resource id="fs1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="fs1_last_0" operation_key="fs1_monitor_0" operation="monitor" on_node="n1" transition-magic="0:7;1:1:7:00000000-0000-0000-0000-000000000000" transition-key="1:1:7:00000000-0000-0000-0000-000000000000" call-id="1" rc-code="7" op-status="0" interval="0" last-rc-change="1699990001" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="data1" class="ocf" provider="pacemaker" type="Stateful">
            <lrm_rsc_op id="data1_last_0" operation_key="data1_monitor_0" operation="monitor" on_node="n1" transition-magic="0:7;4:1:7:00000000-0000-0000-0000-000000000000" transition-key="4:1:7:00000000-0000-0000-0000-000000000000" call-id="4" rc-code="7" op-status="0" interval="0" last-rc-change="1699990004" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="n2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="n2">
        <lrm_resources>
          <lrm_resource id="fs1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="fs1_last_0" operation_key="fs1_monitor_0" operation="monitor" on_node="n2" transition-magic="0:7;2:1:7:00000000-0000-0000-0000-000000000000" transition-key="2:1:7:00000000-0000-0000-0000-000000000000" call-id="2" rc-code="7" op-status="0" interval="0" last-rc-change="1699990002" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="data1" class="ocf" provider="pacemaker" type="Stateful">
            <lrm_rsc_op id="data1_last_0" operation_key="data1_monitor_0" operation="monitor" on_node="n2" transition-magic="0:1;5:1:7:00000000-0000-0000-0000-000000000000" transition-key="5:1:7:00000000-0000-0000-0000-000000000000" call-id="5" rc-code="1" op-status="0" interval="0" last-rc-change="1699990005" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
            <lrm_rsc_op id="data1_last_failure_0" operation_key="data1_monitor_0" operation="monitor" on_node="n2" transition-magic="0:1;5:1:7:00000000-0000-0000-0000-000000000000" transition-key="5:1:7:00000000-0000-0000-0000-000000000000" call-id="5" rc-code="1" op-status="0" interval="0" last-rc-change="1699990005" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="n3" uname="n3" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="n3">
        <lrm_resources>
          <lrm_resource id="fs1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="fs1_last_0" operation_key="fs1_monitor_0" operation="monitor" on_node="n3" transition-magic="0:7;3:1:7:00000000-0000-0000-0000-000000000000" transition-key="3:1:7:00000000-0000-0000-0000-000000000000" call-id="3" rc-code="7" op-status="0" interval="0" last-rc-change="1699990003" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="data1" class="ocf" provider="pacemaker" type="Stateful">
            <lrm_rsc_op id="data1_last_0" operation_key="data1_monitor_0" operation="monitor" on_node="n3" transition-magic="0:7;6:1:7:00000000-0000-0000-0000-000000000000" transition-key="6:1:7:00000000-0000-0000-0000-000000000000" call-id="6" rc-code="7" op-status="0" interval="0" last-rc-change="1699990006" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <tickets>
      <ticket_state id="site" last-granted="1700000000" granted="true" />
    </tickets>
  </status>
</cib>
