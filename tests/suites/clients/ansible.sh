# shellcheck shell=bash
# The modules call our pcs, as they do with the package rhapsody-pcs.
mkdir -p ours
ln -sf /usr/bin/rhapsody ours/pcs
play() {
  PATH=$PWD/ours:$PATH PYTHONPATH=/run/host/rhapsody/ansible PYTHONPYCACHEPREFIX=/tmp/pycache \
    python3 -m ansible playbook -e ansible_python_interpreter=/usr/bin/python3 playbook.yml "$@"
}

ours/pcs node attribute n2 rack=7 hall=b
prints '^ n2: hall=b rack=7' ours/pcs node attribute

prints 'changed=3 ' play --tags configure -e state=present
runs_on mailer 'n[12]'
prints 'haclient.* read$' rhapsody permission
prints 'changed=0 ' play --tags configure -e state=present
prints 'changed=2 ' play --tags configure -e state=absent
prints 'changed=0 ' play --tags configure -e state=absent
prints 'changed=1 ' play --tags restart
