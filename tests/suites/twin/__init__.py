"""Runs seeded scenarios on Pacemaker and on the embedded engine, and compares their outcomes.

`families` turns a seed into a `scenario`, from `layouts` and `steps`. `play` applies it to a `cluster`, which is one of
the `engines` in a `lab`. `outcome` says whether ours is worse, and `recordings` keeps Pacemaker's side.
`installed` is a family with its own cluster, services and events.
"""
