<!-- An interleaved clone that must not be with another avoids all of its instances (Mandatory Placement). -->
<cib validate-with="pacemaker-3.9" crm_feature_set="3.16.0" admin_epoch="0" epoch="1" num_updates="0" have-quorum="1" dc-uuid="1">
  <configuration>
    <crm_config>
      <cluster_property_set id="options"><nvpair id="options-stonith-enabled" name="stonith-enabled" value="false"/></cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="n1"/>
      <node id="2" uname="n2"/>
    </nodes>
    <resources>
      <clone id="a">
        <primitive id="p" class="ocf" provider="heartbeat" type="Dummy"/>
      </clone>
      <clone id="b">
        <meta_attributes id="b-meta"><nvpair id="b-meta-interleave" name="interleave" value="true"/></meta_attributes>
        <primitive id="q" class="ocf" provider="heartbeat" type="Dummy"/>
      </clone>
    </resources>
    <constraints>
      <rsc_colocation id="apart" rsc="b" with-rsc="a" score="-INFINITY"/>
    </constraints>
  </configuration>
  <status>
    <node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"/>
    <node_state id="2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member"/>
  </status>
</cib>
