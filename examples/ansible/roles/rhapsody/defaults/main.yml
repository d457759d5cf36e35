# These two have no default, and are needed only until the cluster is formed:
#   rhapsody_cluster_name
#   rhapsody_password      the password that the account hacluster gets

# Paths of the Debian packages on the controller.
rhapsody_packages: []

# The text of a cluster file. If it is empty, the configuration is left alone.
rhapsody_configuration: ""

# The node's address, for pcsd and for the cluster's link. Set it for each host if the names do not resolve.
rhapsody_address: "{{ inventory_hostname }}"

# Further words for `rhapsody cluster setup`, such as [totem, token=5000].
rhapsody_setup_options: []

# How many seconds the cluster may take to start, and to carry out the file.
rhapsody_timeout: 600
