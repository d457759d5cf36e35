<?xml version="1.0"?>
<!-- before everything -->
<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9"   epoch="41" num_updates="3" admin_epoch="2" have-quorum="1" dc-uuid="1">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="cib-bootstrap-options-dc" name="dc-version" value="2.1.5"/>
        <nvpair id="cib-bootstrap-options-stonith-enabled"   name="stonith-enabled"   value="true"/>
        <nvpair id="cib-bootstrap-options-placement-strategy" name="placement-strategy" value='balanced'/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="n1">
        <instance_attributes id="nodes-1">
          <nvpair id="nodes-1-rack" name="rack" value="a &amp; b"/>
        </instance_attributes>
        <utilization id="nodes-1-utilization">
          <nvpair id="nodes-1-utilization-cpu" name="cpu" value="4"/>
        </utilization>
      </node>
      <node id="2" uname="n2"/>
      <node id="3" uname="n3"/>
    </nodes>
    <resources>
      <!-- fences by the switch -->
      <primitive id="f1" class="stonith" type="fence_test" description="left rack">
        <instance_attributes id="f1-instance_attributes">
          <nvpair id="f1-instance_attributes-ip" name="ip" value="192.0.2.1"/>
          <nvpair id="f1-instance_attributes-pcmk_host_list" name="pcmk_host_list" value="n1 n2"/>
        </instance_attributes>
        <operations>
          <op id="f1-monitor-interval-60s" name="monitor" interval="60s"/>
        </operations>
      </primitive>
      <primitive id="f2" class="stonith" type="fence_test">
        <operations>
          <op id="f2-monitor-interval-60s" name="monitor" interval="60s"/>
        </operations>
      </primitive>
      <primitive id="vip" class="ocf" provider="test" type="Service" description="it's &quot;the&quot; address; $HOME `x`">
        <instance_attributes id="vip-instance_attributes">
          <nvpair id="vip-instance_attributes-config" name="config" value="/etc/a b.conf"/>
          <nvpair id="vip-instance_attributes-port" name="port" value="-1"/>
          <nvpair id="vip-instance_attributes-note" name="note" value="Grüße ☃ 'quoted' #no \ back"/>
        </instance_attributes>
        <meta_attributes id="vip-meta_attributes">
          <nvpair id="vip-meta_attributes-priority" name="priority" value="10"/>
        </meta_attributes>
        <operations>
          <op id="vip-mon" name="monitor" interval="10s" timeout="20s" on-fail="restart">
            <instance_attributes id="vip-mon-params">
              <nvpair id="vip-mon-params-OCF_CHECK_LEVEL" name="OCF_CHECK_LEVEL" value="10"/>
            </instance_attributes>
          </op>
          <op id="vip-start-interval-0s" name="start" interval="0s" timeout="40s" record-pending="true"/>
        </operations>
        <utilization id="vip-utilization">
          <nvpair id="vip-utilization-cpu" name="cpu" value="1"/>
        </utilization>
      </primitive>
      <group id="web" description="all of it">
        <meta_attributes id="web-meta_attributes">
          <nvpair id="web-meta_attributes-target-role" name="target-role" value="Started"/>
        </meta_attributes>
        <primitive id="web-fs" class="ocf" provider="test" type="Service">
          <instance_attributes id="web-fs-instance_attributes">
            <nvpair id="web-fs-instance_attributes-config" name="config" value="x"/>
          </instance_attributes>
          <operations>
            <op id="web-fs-monitor-interval-10s" name="monitor" interval="10s"/>
          </operations>
        </primitive>
        <primitive id="web-db" class="ocf" provider="test" type="Service">
          <operations>
            <op id="web-db-monitor-interval-10s" name="monitor" interval="10s" enabled="false"/>
          </operations>
        </primitive>
      </group>
      <clone id="pair-clone">
        <primitive id="pair" class="ocf" provider="test" type="Pair">
          <operations>
            <op id="pair-monitor-interval-10s" name="monitor" interval="10s" role="Promoted"/>
            <op id="pair-monitor-interval-11s" name="monitor" interval="11s" role="Unpromoted"/>
          </operations>
        </primitive>
        <meta_attributes id="pair-clone-meta_attributes">
          <nvpair id="pair-clone-meta_attributes-promotable" name="promotable" value="true"/>
          <nvpair id="pair-clone-meta_attributes-notify" name="notify" value="true"/>
        </meta_attributes>
      </clone>
      <clone id="every">
        <group id="every-group">
          <primitive id="e1" class="ocf" provider="test" type="Service">
            <operations>
              <op id="e1-monitor-interval-10s" name="monitor" interval="10s"/>
            </operations>
          </primitive>
        </group>
      </clone>
      <bundle id="box">
        <meta_attributes id="box-meta_attributes">
          <nvpair id="box-meta_attributes-priority" name="priority" value="3"/>
        </meta_attributes>
        <podman image="registry.example/box:1" replicas="2" run-command="/bin/run me" options="--log-driver=journald -e A=b"/>
        <network ip-range-start="192.0.2.100" control-port="3121" host-netmask="24">
          <port-mapping id="box-port-map-80" port="80" internal-port="8080"/>
          <port-mapping id="box-port-map-90-99" range="90-99"/>
        </network>
        <storage>
          <storage-mapping id="box-storage-map" source-dir="/srv/a" target-dir="/b" options="rw,Z"/>
          <storage-mapping id="box-storage-map-1" source-dir-root="/srv/c" target-dir="/d"/>
        </storage>
        <primitive id="inside" class="ocf" provider="test" type="Service">
          <operations>
            <op id="inside-monitor-interval-10s" name="monitor" interval="10s"/>
          </operations>
        </primitive>
      </bundle>
    </resources>
    <constraints>
      <rsc_location id="vip-n1" rsc="vip" node="n1" score="100" resource-discovery="never"/>
      <rsc_location id="some-n2" rsc-pattern="^web.*" node="n2" score="-INFINITY"/>
      <rsc_location id="by-rule" rsc="web">
        <rule id="by-rule-rule" score="INFINITY" boolean-op="or">
          <expression id="by-rule-rule-expr" attribute="#uname" operation="eq" value="n3"/>
          <rule id="by-rule-rule-rule" boolean-op="and">
            <expression id="by-rule-rule-rule-expr" attribute="rack" operation="defined"/>
            <date_expression id="by-rule-rule-rule-expr-1" operation="gt" start="2030-01-01"/>
          </rule>
        </rule>
      </rsc_location>
      <rsc_colocation id="vip-web" rsc="vip" with-rsc="web" score="INFINITY"/>
      <rsc_colocation id="web-pair" rsc="web" with-rsc="pair-clone" with-rsc-role="Promoted" score="-50"/>
      <rsc_colocation id="sets-together" score="INFINITY">
        <resource_set id="sets-together-set" sequential="false">
          <resource_ref id="vip"/>
          <resource_ref id="web"/>
        </resource_set>
        <resource_set id="sets-together-set-1" role="Promoted">
          <resource_ref id="pair-clone"/>
        </resource_set>
      </rsc_colocation>
      <rsc_order id="pair-then-web" first="pair-clone" first-action="promote" then="web" then-action="start" kind="Optional" symmetrical="false"/>
      <rsc_order id="sets-ordered" kind="Serialize">
        <resource_set id="sets-ordered-set" require-all="false" sequential="false" action="start">
          <resource_ref id="vip"/>
          <resource_ref id="every"/>
        </resource_set>
      </rsc_order>
      <rsc_ticket id="ticket-vip" rsc="vip" ticket="T1" loss-policy="stop"/>
      <rsc_ticket id="ticket-set" ticket="T2" loss-policy="fence">
        <resource_set id="ticket-set-set" role="Promoted">
          <resource_ref id="pair-clone"/>
        </resource_set>
      </rsc_ticket>
    </constraints>
    <rsc_defaults>
      <meta_attributes id="rsc_defaults-meta_attributes">
        <nvpair id="rsc_defaults-meta_attributes-resource-stickiness" name="resource-stickiness" value="100"/>
      </meta_attributes>
      <meta_attributes id="night" score="20">
        <rule id="night-rule" boolean-op="and">
          <rsc_expression id="night-rule-rsc-ocf" class="ocf"/>
          <date_expression id="night-rule-expr" operation="date_spec">
            <date_spec id="night-rule-expr-datespec" hours="22-23" weekdays="1-5"/>
          </date_expression>
        </rule>
        <nvpair id="night-migration-threshold" name="migration-threshold" value="3"/>
      </meta_attributes>
    </rsc_defaults>
    <op_defaults>
      <meta_attributes id="op_defaults-meta_attributes">
        <rule id="op_defaults-meta_attributes-rule" boolean-op="and">
          <op_expression id="op_defaults-meta_attributes-rule-op-monitor" name="monitor"/>
        </rule>
        <nvpair id="op_defaults-meta_attributes-timeout" name="timeout" value="60s"/>
      </meta_attributes>
    </op_defaults>
    <fencing-topology>
      <fencing-level id="fl-n1-1" target="n1" index="1" devices="f1,f2"/>
      <fencing-level id="fl-pattern" target-pattern="n[23]" index="2" devices="f2"/>
      <fencing-level id="fl-attribute" target-attribute="rack" target-value="a" index="1" devices="f1"/>
    </fencing-topology>
    <tags>
      <tag id="all-web">
        <obj_ref id="web"/>
        <obj_ref id="vip"/>
      </tag>
    </tags>
    <acls>
      <acl_role id="ops" description="who may change">
        <acl_permission id="ops-write" kind="write" xpath="//resources"/>
        <acl_permission id="ops-deny" kind="deny" reference="f1"/>
      </acl_role>
      <acl_target id="alice">
        <role id="ops"/>
      </acl_target>
      <acl_group id="wheel">
        <role id="ops"/>
      </acl_group>
    </acls>
    <alerts>
      <alert id="mail" path="/usr/bin/tell" description="tells">
        <meta_attributes id="mail-meta_attributes">
          <nvpair id="mail-meta_attributes-timeout" name="timeout" value="15s"/>
        </meta_attributes>
        <instance_attributes id="mail-instance_attributes">
          <nvpair id="mail-instance_attributes-how" name="how" value="loud"/>
        </instance_attributes>
        <recipient id="mail-recipient" value="root@localhost">
          <instance_attributes id="mail-recipient-instance_attributes">
            <nvpair id="mail-recipient-instance_attributes-a" name="a" value="b c"/>
          </instance_attributes>
        </recipient>
      </alert>
    </alerts>
  </configuration>
  <status/>
</cib>
<!-- after everything -->
