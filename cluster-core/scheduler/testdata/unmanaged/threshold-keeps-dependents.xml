<!-- The fail count of a clone in maintenance does not move what runs with its promoted role. -->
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
      <clone id="data-clone1">
        <primitive id="data1" class="ocf" provider="pacemaker" type="Stateful" />
        <meta_attributes id="data-clone1-meta_attributes">
          <nvpair id="data-clone1-meta_attributes-promotable" name="promotable" value="true" />
          <nvpair id="data-clone1-meta_attributes-maintenance" name="maintenance" value="true" />
        </meta_attributes>
      </clone>
      <primitive id="vm1" class="ocf" provider="pacemaker" type="Dummy">
        </primitive>
    </resources>
    <constraints>
      <rsc_colocation id="colocation3" rsc="vm1" with-rsc="data-clone1" with-rsc-role="Promoted" score="INFINITY" />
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
          <lrm_resource id="data1" class="ocf" provider="pacemaker" type="Stateful">
            <lrm_rsc_op id="data1_last_0" operation_key="data1_promote_0" operation="promote" on_node="n1" transition-magic="0:0;44:1:0:00000000-0000-0000-0000-000000000000" transition-key="44:1:0:00000000-0000-0000-0000-000000000000" call-id="44" rc-code="0" op-status="0" interval="0" last-rc-change="1699990044" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="vm1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="vm1_last_0" operation_key="vm1_start_0" operation="start" on_node="n1" transition-magic="0:0;48:1:0:00000000-0000-0000-0000-000000000000" transition-key="48:1:0:00000000-0000-0000-0000-000000000000" call-id="48" rc-code="0" op-status="0" interval="0" last-rc-change="1699990048" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
        </lrm_resources>
      </lrm>
      <transient_attributes id="n1">
        <instance_attributes id="status-n1">
          <nvpair id="status-n1-fail-count-data1monitor_10000" name="fail-count-data1#monitor_10000" value="1" />
        </instance_attributes>
      </transient_attributes>
    </node_state>
    <node_state id="n2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="n2">
        <lrm_resources>
          <lrm_resource id="data1" class="ocf" provider="pacemaker" type="Stateful">
            <lrm_rsc_op id="data1_last_0" operation_key="data1_promote_0" operation="promote" on_node="n2" transition-magic="0:0;45:1:0:00000000-0000-0000-0000-000000000000" transition-key="45:1:0:00000000-0000-0000-0000-000000000000" call-id="45" rc-code="0" op-status="0" interval="0" last-rc-change="1699990045" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="vm1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="vm1_last_0" operation_key="vm1_monitor_0" operation="monitor" on_node="n2" transition-magic="0:7;20:1:7:00000000-0000-0000-0000-000000000000" transition-key="20:1:7:00000000-0000-0000-0000-000000000000" call-id="20" rc-code="7" op-status="0" interval="0" last-rc-change="1699990020" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
