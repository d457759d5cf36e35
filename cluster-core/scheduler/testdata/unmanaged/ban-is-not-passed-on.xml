<!-- What runs with an unmanaged promoted instance stays, although that instance is disabled. -->
<cib validate-with="pacemaker-3.9" admin_epoch="0" epoch="1" num_updates="0" have-quorum="1" dc-uuid="1">
  <configuration>
    <crm_config>
      <cluster_property_set id="i9">
        <nvpair id="i10" name="stonith-enabled" value="false" />
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="n1" />
    </nodes>
    <resources>
      <clone id="m">
        <meta_attributes id="i2">
          <nvpair id="i3" name="promotable" value="true" />
          <nvpair id="i4" name="is-managed" value="false" />
          <nvpair id="i5" name="target-role" value="Stopped" />
        </meta_attributes>
        <primitive id="d" class="ocf" provider="pacemaker" type="Dummy" />
      </clone>
      <primitive id="a" class="ocf" provider="pacemaker" type="Dummy" />
    </resources>
    <constraints>
      <rsc_colocation id="i6" rsc="a" with-rsc="m" score="INFINITY" with-rsc-role="Promoted" />
    </constraints>
  </configuration>
  <status>
    <node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="1">
        <instance_attributes id="i7">
          <nvpair id="i8" name="master-d" value="10" />
        </instance_attributes>
      </transient_attributes>
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="d" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="d_last_0" operation="promote" interval="0" call-id="1" rc-code="0" op-status="0" transition-key="1:1:0:x" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="a" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="a_last_0" operation="start" interval="0" call-id="1" rc-code="0" op-status="0" transition-key="1:1:0:x" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
