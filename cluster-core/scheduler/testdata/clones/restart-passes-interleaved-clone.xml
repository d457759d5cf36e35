<!-- Unlike in Pacemaker, what follows an interleaved clone restarts with the instance beside it. -->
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
      <clone id="data-clone2">
        <primitive id="data2" class="ocf" provider="pacemaker" type="Stateful" />
        <meta_attributes id="data-clone2-meta_attributes">
          <nvpair id="data-clone2-meta_attributes-promotable" name="promotable" value="true" />
        </meta_attributes>
      </clone>
      <clone id="dlm-clone1">
        <primitive id="dlm1" class="ocf" provider="pacemaker" type="Dummy" />
      </clone>
      <clone id="gfs-clone1">
        <primitive id="gfs1" class="ocf" provider="pacemaker" type="Dummy" />
        <meta_attributes id="gfs-clone1-meta_attributes">
          <nvpair id="gfs-clone1-meta_attributes-interleave" name="interleave" value="true" />
        </meta_attributes>
      </clone>
      <primitive id="vm1" class="ocf" provider="pacemaker" type="Dummy">
        </primitive>
    </resources>
    <constraints>
      <rsc_order id="order2" first="dlm-clone1" first-action="start" then="gfs-clone1" then-action="start" />
      <rsc_order id="order3" first="data-clone2" first-action="promote" then="dlm-clone1" then-action="start" />
      <rsc_order id="order4" first="gfs-clone1" first-action="start" then="vm1" then-action="start" />
    </constraints>
  </configuration>
  <status>
    <node_state id="n1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="n1">
        <lrm_resources>
          <lrm_resource id="data2" class="ocf" provider="pacemaker" type="Stateful">
            <lrm_rsc_op id="data2_last_0" operation_key="data2_promote_0" operation="promote" on_node="n1" transition-magic="0:0;55:1:0:00000000-0000-0000-0000-000000000000" transition-key="55:1:0:00000000-0000-0000-0000-000000000000" call-id="55" rc-code="0" op-status="0" interval="0" last-rc-change="1699990055" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="dlm1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="dlm1_last_0" operation_key="dlm1_start_0" operation="start" on_node="n1" transition-magic="0:0;81:1:0:00000000-0000-0000-0000-000000000000" transition-key="81:1:0:00000000-0000-0000-0000-000000000000" call-id="81" rc-code="0" op-status="0" interval="0" last-rc-change="1699990081" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="gfs1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="gfs1_last_0" operation_key="gfs1_start_0" operation="start" on_node="n1" transition-magic="0:0;85:1:0:00000000-0000-0000-0000-000000000000" transition-key="85:1:0:00000000-0000-0000-0000-000000000000" call-id="85" rc-code="0" op-status="0" interval="0" last-rc-change="1699990085" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="vm1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="vm1_last_0" operation_key="vm1_start_0" operation="start" on_node="n1" transition-magic="0:0;89:1:0:00000000-0000-0000-0000-000000000000" transition-key="89:1:0:00000000-0000-0000-0000-000000000000" call-id="89" rc-code="0" op-status="0" interval="0" last-rc-change="1699990089" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="n2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="n2">
        <lrm_resources>
          <lrm_resource id="data2" class="ocf" provider="pacemaker" type="Stateful">
            <lrm_rsc_op id="data2_last_0" operation_key="data2_demote_0" operation="demote" on_node="n2" transition-magic="0:0;77:1:0:00000000-0000-0000-0000-000000000000" transition-key="77:1:0:00000000-0000-0000-0000-000000000000" call-id="77" rc-code="0" op-status="0" interval="0" last-rc-change="1699990077" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="dlm1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="dlm1_last_0" operation_key="dlm1_stop_0" operation="stop" on_node="n2" transition-magic="0:0;76:1:0:00000000-0000-0000-0000-000000000000" transition-key="76:1:0:00000000-0000-0000-0000-000000000000" call-id="76" rc-code="0" op-status="0" interval="0" last-rc-change="1699990076" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="gfs1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="gfs1_last_0" operation_key="gfs1_stop_0" operation="stop" on_node="n2" transition-magic="0:0;74:1:0:00000000-0000-0000-0000-000000000000" transition-key="74:1:0:00000000-0000-0000-0000-000000000000" call-id="74" rc-code="0" op-status="0" interval="0" last-rc-change="1699990074" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="vm1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="vm1_last_0" operation_key="vm1_monitor_0" operation="monitor" on_node="n2" transition-magic="0:7;23:1:7:00000000-0000-0000-0000-000000000000" transition-key="23:1:7:00000000-0000-0000-0000-000000000000" call-id="23" rc-code="7" op-status="0" interval="0" last-rc-change="1699990023" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
        </lrm_resources>
      </lrm>
      <transient_attributes id="n2">
        <instance_attributes id="status-n2">
          <nvpair id="status-n2-master-data2" name="master-data2" value="10000" />
        </instance_attributes>
      </transient_attributes>
    </node_state>
  </status>
</cib>
