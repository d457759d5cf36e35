<cib validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config>
      <cluster_property_set id="site">
        <nvpair id="site-interval" name="cluster-recheck-interval" value="5min"/>
      </cluster_property_set>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="bootstrap-maintenance" name="maintenance-mode" value="false"/>
        <nvpair id="bootstrap-limit" name="batch-limit" value="3"/>
      </cluster_property_set>
    </crm_config>
    <nodes/>
    <resources>
      <group id="g">
        <meta_attributes id="g-first">
          <nvpair id="g-managed" name="is-managed" value="false"/>
        </meta_attributes>
        <meta_attributes id="g-strong" score="5">
          <nvpair id="g-role" name="target-role" value="Started"/>
        </meta_attributes>
        <primitive id="a" class="ocf" provider="test" type="Service"/>
      </group>
    </resources>
    <constraints/>
  </configuration>
  <status/>
</cib>
