<!-- An instance does not stop below an interleaved one that is in maintenance. -->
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
      <clone id="dlm-clone1">
        <primitive id="dlm1" class="ocf" provider="pacemaker" type="Dummy" />
      </clone>
      <clone id="gfs-clone1">
        <primitive id="gfs1" class="ocf" provider="pacemaker" type="Dummy">
          <operations>
            <op id="op4" name="monitor" interval="10s" />
          </operations>
        </primitive>
        <meta_attributes id="gfs-clone1-meta_attributes">
          <nvpair id="gfs-clone1-meta_attributes-interleave" name="interleave" value="true" />
          <nvpair id="gfs-clone1-meta_attributes-maintenance" name="maintenance" value="true" />
        </meta_attributes>
      </clone>
    </resources>
    <constraints>
      <rsc_order id="order1" first="dlm-clone1" first-action="start" then="gfs-clone1" then-action="start" />
      <rsc_location id="location3" rsc="dlm-clone1" node="n1" score="-INFINITY" />
    </constraints>
  </configuration>
  <status>
    <node_state id="n1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="n1">
        <lrm_resources>
          <lrm_resource id="dlm1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="dlm1_last_0" operation_key="dlm1_start_0" operation="start" on_node="n1" transition-magic="0:0;24:1:0:00000000-0000-0000-0000-000000000000" transition-key="24:1:0:00000000-0000-0000-0000-000000000000" call-id="24" rc-code="0" op-status="0" interval="0" last-rc-change="1699990024" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="gfs1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="gfs1_last_0" operation_key="gfs1_start_0" operation="start" on_node="n1" transition-magic="0:0;27:1:0:00000000-0000-0000-0000-000000000000" transition-key="27:1:0:00000000-0000-0000-0000-000000000000" call-id="27" rc-code="0" op-status="0" interval="0" last-rc-change="1699990027" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
            <lrm_rsc_op id="gfs1_monitor_10000" operation_key="gfs1_monitor_10000" operation="monitor" on_node="n1" transition-magic="0:0;29:1:0:00000000-0000-0000-0000-000000000000" transition-key="29:1:0:00000000-0000-0000-0000-000000000000" call-id="29" rc-code="0" op-status="0" interval="10000" last-rc-change="1699990029" op-digest="4811cef7f7f94e3a35a70be7916cb2fd" />
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="n2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="n2">
        <lrm_resources>
          <lrm_resource id="dlm1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="dlm1_last_0" operation_key="dlm1_start_0" operation="start" on_node="n2" transition-magic="0:0;22:1:0:00000000-0000-0000-0000-000000000000" transition-key="22:1:0:00000000-0000-0000-0000-000000000000" call-id="22" rc-code="0" op-status="0" interval="0" last-rc-change="1699990022" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="gfs1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="gfs1_last_0" operation_key="gfs1_start_0" operation="start" on_node="n2" transition-magic="0:0;26:1:0:00000000-0000-0000-0000-000000000000" transition-key="26:1:0:00000000-0000-0000-0000-000000000000" call-id="26" rc-code="0" op-status="0" interval="0" last-rc-change="1699990026" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
            <lrm_rsc_op id="gfs1_monitor_10000" operation_key="gfs1_monitor_10000" operation="monitor" on_node="n2" transition-magic="0:0;28:1:0:00000000-0000-0000-0000-000000000000" transition-key="28:1:0:00000000-0000-0000-0000-000000000000" call-id="28" rc-code="0" op-status="0" interval="10000" last-rc-change="1699990028" op-digest="4811cef7f7f94e3a35a70be7916cb2fd" />
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
