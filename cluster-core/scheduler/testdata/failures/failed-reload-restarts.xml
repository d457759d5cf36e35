<!-- A resource whose reload failed is started anew: nobody knows with what it runs. -->
<cib validate-with='pacemaker-3.9' admin_epoch='0' epoch='1' num_updates='0' have-quorum='true' dc-uuid='1'>
  <configuration>
    <crm_config><cluster_property_set id='own'><nvpair id='p-stonith-enabled' name='stonith-enabled' value='false'/></cluster_property_set></crm_config>
    <nodes>
      <node id='1' uname='n1'/>
    </nodes>
    <resources>
      <primitive id='a' class='ocf' provider='pacemaker' type='Dummy'><instance_attributes id='a-i'><nvpair id='a-s' name='state' value='new'/></instance_attributes></primitive>
    </resources>
    <constraints>
    </constraints>
  </configuration>
  <status>
    <node_state id='1' uname='n1' in_ccm='true' crmd='online' join='member' expected='member'>
      <lrm id='1'><lrm_resources>
        <lrm_resource id='a' class='ocf' provider='pacemaker' type='Dummy'><lrm_rsc_op id='a_last_0' operation='reload-agent' interval='0' call-id='4' rc-code='1' op-status='0' transition-key='2:2:0:own-case' transition-magic='0:1;2:2:0:own-case'/><lrm_rsc_op id='a_last_failure_0' operation='reload-agent' interval='0' call-id='4' rc-code='1' op-status='0' transition-key='2:2:0:own-case' transition-magic='0:1;2:2:0:own-case'/></lrm_resource>
      </lrm_resources></lrm>
    </node_state>
  </status>
</cib>
