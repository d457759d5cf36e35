<!-- While the last fence device is deleted but still has a history, resources are managed. -->
<cib validate-with='pacemaker-3.9' admin_epoch='0' epoch='1' num_updates='0' have-quorum='true' dc-uuid='1'>
  <configuration>
    <crm_config><cluster_property_set id='own'><nvpair id='fencing' name='stonith-enabled' value='true'/></cluster_property_set></crm_config>
    <nodes><node id='1' uname='n1'/><node id='2' uname='n2'/></nodes>
    <resources>
      <primitive id='db' class='ocf' provider='heartbeat' type='Dummy'><meta_attributes id='m'><nvpair id='m-r' name='target-role' value='Stopped'/></meta_attributes></primitive>
    </resources>
    <constraints></constraints>
  </configuration>
  <status>
    <node_state id='1' uname='n1' in_ccm='true' crmd='online' join='member' expected='member'>
      <lrm id='1'><lrm_resources>
        <lrm_resource id='fence' class='stonith' type='fence_xvm'>
          <lrm_rsc_op id='fence_last_0' operation_key='fence_start_0' operation='start' call-id='1' rc-code='0' op-status='0' interval='0' transition-key='1:1:0:a' transition-magic='0:0;1:1:0:a' op-digest='f2317cad3d54cec5d7d7aa7d0bf35cf8'/>
        </lrm_resource>
        <lrm_resource id='db' class='ocf' provider='heartbeat' type='Dummy'>
          <lrm_rsc_op id='db_last_0' operation_key='db_stop_0' operation='stop' call-id='1' rc-code='0' op-status='0' interval='0' transition-key='1:1:0:a' transition-magic='0:0;1:1:0:a' op-digest='f2317cad3d54cec5d7d7aa7d0bf35cf8'/>
        </lrm_resource>
      </lrm_resources></lrm>
    </node_state>
    <node_state id='2' uname='n2' in_ccm='true' crmd='online' join='member' expected='member'>
      <lrm id='2'><lrm_resources>
        <lrm_resource id='db' class='ocf' provider='heartbeat' type='Dummy'>
          <lrm_rsc_op id='db_last_0' operation_key='db_start_0' operation='start' call-id='1' rc-code='0' op-status='0' interval='0' transition-key='1:1:0:a' transition-magic='0:0;1:1:0:a' op-digest='f2317cad3d54cec5d7d7aa7d0bf35cf8'/>
        </lrm_resource>
      </lrm_resources></lrm>
    </node_state>
  </status>
</cib>
