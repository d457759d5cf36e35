<!-- A surplus instance that runs nowhere does not lower the scores of an optional dependent. -->
<cib validate-with="pacemaker-3.9" crm_feature_set="3.16.2" admin_epoch="0" epoch="1" num_updates="0" have-quorum="1" dc-uuid="n1">
  <configuration>
    <crm_config>
      <cluster_property_set id="options" />
    </crm_config>
    <nodes>
      <node id="n1" uname="n1" />
      <node id="n2" uname="n2" />
      <node id="n3" uname="n3" />
      <node id="n4" uname="n4" />
    </nodes>
    <resources>
      <primitive id="fence1" class="stonith" type="fence_dummy" />
      <primitive id="fs1" class="ocf" provider="pacemaker" type="Dummy" />
      <clone id="proxy-clone1">
        <primitive id="proxy1" class="ocf" provider="pacemaker" type="Dummy" />
        <meta_attributes id="proxy-clone1-meta_attributes">
          <nvpair id="proxy-clone1-meta_attributes-clone-max" name="clone-max" value="2" />
        </meta_attributes>
      </clone>
      <primitive id="vip1" class="ocf" provider="pacemaker" type="Dummy" />
    </resources>
    <constraints>
      <rsc_colocation id="colocation4" rsc="vip1" with-rsc="proxy-clone1" score="1000" />
    </constraints>
  </configuration>
  <status>
    <node_state id="n1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="n1">
        <lrm_resources>
          <lrm_resource id="fence1" class="stonith" type="fence_dummy">
            <lrm_rsc_op id="fence1_last_0" operation_key="fence1_start_0" operation="start" on_node="n1" transition-magic="0:0;33:1:0:00000000-0000-0000-0000-000000000000" transition-key="33:1:0:00000000-0000-0000-0000-000000000000" call-id="33" rc-code="0" op-status="0" interval="0" last-rc-change="1699990033" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="fs1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="fs1_last_0" operation_key="fs1_start_0" operation="start" on_node="n1" transition-magic="0:0;58:1:0:00000000-0000-0000-0000-000000000000" transition-key="58:1:0:00000000-0000-0000-0000-000000000000" call-id="58" rc-code="0" op-status="0" interval="0" last-rc-change="1699990058" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="proxy1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="proxy1_last_0" operation_key="proxy1_monitor_0" operation="monitor" on_node="n1" transition-magic="0:7;21:1:7:00000000-0000-0000-0000-000000000000" transition-key="21:1:7:00000000-0000-0000-0000-000000000000" call-id="21" rc-code="7" op-status="0" interval="0" last-rc-change="1699990021" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="vip1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="vip1_last_0" operation_key="vip1_monitor_0" operation="monitor" on_node="n1" transition-magic="0:7;25:1:7:00000000-0000-0000-0000-000000000000" transition-key="25:1:7:00000000-0000-0000-0000-000000000000" call-id="25" rc-code="7" op-status="0" interval="0" last-rc-change="1699990025" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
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
          <lrm_resource id="fs1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="fs1_last_0" operation_key="fs1_monitor_0" operation="monitor" on_node="n2" transition-magic="0:7;6:1:7:00000000-0000-0000-0000-000000000000" transition-key="6:1:7:00000000-0000-0000-0000-000000000000" call-id="6" rc-code="7" op-status="0" interval="0" last-rc-change="1699990006" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="proxy1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="proxy1_last_0" operation_key="proxy1_start_0" operation="start" on_node="n2" transition-magic="0:0;48:1:0:00000000-0000-0000-0000-000000000000" transition-key="48:1:0:00000000-0000-0000-0000-000000000000" call-id="48" rc-code="0" op-status="0" interval="0" last-rc-change="1699990048" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="vip1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="vip1_last_0" operation_key="vip1_start_0" operation="start" on_node="n2" transition-magic="0:0;34:1:0:00000000-0000-0000-0000-000000000000" transition-key="34:1:0:00000000-0000-0000-0000-000000000000" call-id="34" rc-code="0" op-status="0" interval="0" last-rc-change="1699990034" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="n3" uname="n3" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="n3">
        <lrm_resources>
          <lrm_resource id="fence1" class="stonith" type="fence_dummy">
            <lrm_rsc_op id="fence1_last_0" operation_key="fence1_monitor_0" operation="monitor" on_node="n3" transition-magic="0:7;3:1:7:00000000-0000-0000-0000-000000000000" transition-key="3:1:7:00000000-0000-0000-0000-000000000000" call-id="3" rc-code="7" op-status="0" interval="0" last-rc-change="1699990003" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="fs1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="fs1_last_0" operation_key="fs1_monitor_0" operation="monitor" on_node="n3" transition-magic="0:7;7:1:7:00000000-0000-0000-0000-000000000000" transition-key="7:1:7:00000000-0000-0000-0000-000000000000" call-id="7" rc-code="7" op-status="0" interval="0" last-rc-change="1699990007" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="proxy1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="proxy1_last_0" operation_key="proxy1_start_0" operation="start" on_node="n3" transition-magic="0:0;49:1:0:00000000-0000-0000-0000-000000000000" transition-key="49:1:0:00000000-0000-0000-0000-000000000000" call-id="49" rc-code="0" op-status="0" interval="0" last-rc-change="1699990049" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="vip1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="vip1_last_0" operation_key="vip1_monitor_0" operation="monitor" on_node="n3" transition-magic="0:7;27:1:7:00000000-0000-0000-0000-000000000000" transition-key="27:1:7:00000000-0000-0000-0000-000000000000" call-id="27" rc-code="7" op-status="0" interval="0" last-rc-change="1699990027" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="n4" uname="n4" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="n4">
        <lrm_resources>
          <lrm_resource id="fence1" class="stonith" type="fence_dummy">
            <lrm_rsc_op id="fence1_last_0" operation_key="fence1_monitor_0" operation="monitor" on_node="n4" transition-magic="0:7;4:1:7:00000000-0000-0000-0000-000000000000" transition-key="4:1:7:00000000-0000-0000-0000-000000000000" call-id="4" rc-code="7" op-status="0" interval="0" last-rc-change="1699990004" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="fs1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="fs1_last_0" operation_key="fs1_monitor_0" operation="monitor" on_node="n4" transition-magic="0:7;8:1:7:00000000-0000-0000-0000-000000000000" transition-key="8:1:7:00000000-0000-0000-0000-000000000000" call-id="8" rc-code="7" op-status="0" interval="0" last-rc-change="1699990008" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="proxy1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="proxy1_last_0" operation_key="proxy1_monitor_0" operation="monitor" on_node="n4" transition-magic="0:7;23:1:7:00000000-0000-0000-0000-000000000000" transition-key="23:1:7:00000000-0000-0000-0000-000000000000" call-id="23" rc-code="7" op-status="0" interval="0" last-rc-change="1699990023" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="vip1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="vip1_last_0" operation_key="vip1_monitor_0" operation="monitor" on_node="n4" transition-magic="0:7;28:1:7:00000000-0000-0000-0000-000000000000" transition-key="28:1:7:00000000-0000-0000-0000-000000000000" call-id="28" rc-code="7" op-status="0" interval="0" last-rc-change="1699990028" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
