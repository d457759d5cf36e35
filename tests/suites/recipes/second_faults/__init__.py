"""The table of second faults: a node is lost and something else fails too, while a client writes to five recipes.

`play` puts a `cluster` with the `services` through one of the `rows`. The `client` and the `watch` see what happens,
and `judge` compares that with Pacemaker's result in `pacemaker.json`.
"""
