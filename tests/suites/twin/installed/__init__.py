"""The family `installed`: each stack as a user installs it, with systemd, pcsd and the defaults of its `cluster setup`.

The modules have the same jobs as their namesakes one level up. `node` has the scripts that are installed on each node.
"""
