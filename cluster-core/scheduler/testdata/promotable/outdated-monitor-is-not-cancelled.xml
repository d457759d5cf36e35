<!-- A monitor with outdated parameters is ended by the promote itself. -->
<cib validate-with="pacemaker-3.9" crm_feature_set="3.16.2" admin_epoch="0" epoch="1" num_updates="0" have-quorum="1" dc-uuid="n1">
  <configuration>
    <crm_config>
      <cluster_property_set id="options">
        <nvpair id="options-stonith-enabled" name="stonith-enabled" value="false" />
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="n2" uname="n2" />
    </nodes>
    <resources>
      <clone id="data-clone1">
        <primitive id="data1" class="ocf" provider="pacemaker" type="Stateful">
          <operations>
            <op id="op2" name="monitor" interval="11s" role="Unpromoted" />
          </operations>
          <instance_attributes id="data1-instance_attributes">
            <nvpair id="data1-instance_attributes-fake" name="fake" value="changed" />
          </instance_attributes>
        </primitive>
        <meta_attributes id="data-clone1-meta_attributes">
          <nvpair id="data-clone1-meta_attributes-promotable" name="promotable" value="true" />
        </meta_attributes>
      </clone>
    </resources>
    <constraints />
  </configuration>
  <status>
    <node_state id="n2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="n2">
        <lrm_resources>
          <lrm_resource id="data1" class="ocf" provider="pacemaker" type="Stateful">
            <lrm_rsc_op id="data1_last_0" operation_key="data1_demote_0" operation="demote" on_node="n2" transition-magic="0:0;47:1:0:00000000-0000-0000-0000-000000000000" transition-key="47:1:0:00000000-0000-0000-0000-000000000000" call-id="47" rc-code="0" op-status="0" interval="0" last-rc-change="1699990047" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
            <lrm_rsc_op id="data1_monitor_11000" operation_key="data1_monitor_11000" operation="monitor" on_node="n2" transition-magic="0:0;50:1:0:00000000-0000-0000-0000-000000000000" transition-key="50:1:0:00000000-0000-0000-0000-000000000000" call-id="50" rc-code="0" op-status="0" interval="11000" last-rc-change="1699990050" op-digest="4811cef7f7f94e3a35a70be7916cb2fd" />
          </lrm_resource>
        </lrm_resources>
      </lrm>
      <transient_attributes id="n2">
        <instance_attributes id="status-n2">
          <nvpair id="status-n2-master-data1" name="master-data1" value="1000" />
        </instance_attributes>
      </transient_attributes>
    </node_state>
    <tickets>
      <ticket_state id="site" last-granted="1700000000" granted="true" />
    </tickets>
  </status>
</cib>
