<!-- Unlike in Pacemaker, an instance is not demoted below a resource that has failed to stop. -->
<cib validate-with="pacemaker-3.9" crm_feature_set="3.16.2" admin_epoch="0" epoch="1" num_updates="0" have-quorum="1" dc-uuid="n1">
  <configuration>
    <crm_config>
      <cluster_property_set id="options">
        <nvpair id="options-stonith-enabled" name="stonith-enabled" value="false" />
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="n3" uname="n3" />
    </nodes>
    <resources>
      <clone id="data-clone2">
        <primitive id="data2" class="ocf" provider="pacemaker" type="Stateful" />
        <meta_attributes id="data-clone2-meta_attributes">
          <nvpair id="data-clone2-meta_attributes-promotable" name="promotable" value="true" />
        </meta_attributes>
      </clone>
      <primitive id="vm2" class="ocf" provider="pacemaker" type="Dummy">
        </primitive>
    </resources>
    <constraints>
      <rsc_order id="order4" first="data-clone2" first-action="promote" then="vm2" then-action="start" />
    </constraints>
  </configuration>
  <status>
    <node_state id="n3" uname="n3" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="n3">
        <lrm_resources>
          <lrm_resource id="data2" class="ocf" provider="pacemaker" type="Stateful">
            <lrm_rsc_op id="data2_last_0" operation_key="data2_promote_0" operation="promote" on_node="n3" transition-magic="0:0;42:1:0:00000000-0000-0000-0000-000000000000" transition-key="42:1:0:00000000-0000-0000-0000-000000000000" call-id="42" rc-code="0" op-status="0" interval="0" last-rc-change="1699990042" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-force-restart=" state " op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="vm2" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="vm2_last_0" operation_key="vm2_stop_0" operation="stop" on_node="n3" transition-magic="0:1;50:1:0:00000000-0000-0000-0000-000000000000" transition-key="50:1:0:00000000-0000-0000-0000-000000000000" call-id="50" rc-code="1" op-status="0" interval="0" last-rc-change="1699990050" op-digest="503c421146bf5e38fd633c4c18574597" op-force-restart=" state " op-restart-digest="503c421146bf5e38fd633c4c18574597" />
            <lrm_rsc_op id="vm2_last_failure_0" operation_key="vm2_stop_0" operation="stop" on_node="n3" transition-magic="0:1;50:1:0:00000000-0000-0000-0000-000000000000" transition-key="50:1:0:00000000-0000-0000-0000-000000000000" call-id="50" rc-code="1" op-status="0" interval="0" last-rc-change="1699990050" op-digest="503c421146bf5e38fd633c4c18574597" op-force-restart=" state " op-restart-digest="503c421146bf5e38fd633c4c18574597" />
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
