# shellcheck shell=bash
# Debian's pcs makes the cluster that all clients use.
prints '^0\.11\.' pcs --version
pcs host auth n1 n2 -u hacluster -p for-the-lab
pcs cluster setup shop n1 n2 totem token=8000 --start --wait=120
pcs property set stonith-enabled=false
prints 'n2: Online' rhapsody pcsd status
