<!-- What must be with a resource that a lost ticket has frozen is stopped. -->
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
      <primitive id="export1" class="ocf" provider="pacemaker" type="Dummy" />
      <primitive id="export2" class="ocf" provider="pacemaker" type="Dummy" />
    </resources>
    <constraints>
      <rsc_order id="order1">
        <resource_set id="set2" sequential="true" action="start">
          <resource_ref id="export1" />
          <resource_ref id="export2" />
        </resource_set>
      </rsc_order>
      <rsc_colocation id="colocation1" score="INFINITY">
        <resource_set id="set3" sequential="true">
          <resource_ref id="export1" />
          <resource_ref id="export2" />
        </resource_set>
      </rsc_colocation>
      <rsc_ticket id="ticket1" ticket="site" rsc="export1" loss-policy="freeze" />
    </constraints>
  </configuration>
  <status>
    <node_state id="n2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="n2">
        <lrm_resources>
          <lrm_resource id="export1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="export1_last_0" operation_key="export1_start_0" operation="start" on_node="n2" transition-magic="0:0;12:1:0:00000000-0000-0000-0000-000000000000" transition-key="12:1:0:00000000-0000-0000-0000-000000000000" call-id="12" rc-code="0" op-status="0" interval="0" last-rc-change="1699990012" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="export2" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="export2_last_0" operation_key="export2_start_0" operation="start" on_node="n2" transition-magic="0:0;14:1:0:00000000-0000-0000-0000-000000000000" transition-key="14:1:0:00000000-0000-0000-0000-000000000000" call-id="14" rc-code="0" op-status="0" interval="0" last-rc-change="1699990014" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <tickets>
      <ticket_state id="site" last-granted="1700000000" granted="false" />
    </tickets>
  </status>
</cib>
