"""Builds the configuration section of a CIB."""

import xml.etree.ElementTree as xml
from collections.abc import Sequence

from .scenario import HANG_S, MONITOR_INTERVAL_S, Fault


class Configuration:
    """In keyword arguments an underscore stands for a hyphen, except in the parameters of agents."""

    def __init__(self, nodes: Sequence[str]) -> None:
        self.root = xml.Element("configuration")
        sections = "crm_config", "nodes", "resources", "constraints", "rsc_defaults", "op_defaults"
        self.sections = {name: xml.SubElement(self.root, name) for name in sections}
        self.nodes = {name: self.add(self.sections["nodes"], "node", id=name[1:], uname=name) for name in nodes}
        self.primitives: dict[str, xml.Element] = {}
        # The outermost resource around each primitive.
        self.top: dict[str, str] = {}
        self.promotable: list[str] = []
        self.notified: list[str] = []
        self.migratable: list[str] = []

    def add(self, parent: xml.Element, tag: str, **attributes: object) -> xml.Element:
        attributes.setdefault("id", f"{tag}-{len(list(self.root.iter(tag)))}")
        return xml.SubElement(parent, tag, {name.replace("_", "-"): str(value) for name, value in attributes.items()})

    def values(self, parent: xml.Element, tag: str, **values: object) -> None:
        block = parent.find(tag)
        if block is None:
            block = self.add(parent, tag)
        for name, value in values.items():
            self.add(
                block, "nvpair", name=name if tag == "instance_attributes" else name.replace("_", "-"), value=value
            )

    def properties(self, **values: object) -> None:
        section = self.sections["crm_config"]
        if len(section) == 0:
            self.add(section, "cluster_property_set", id="cib-bootstrap-options")
        self.values(section, "cluster_property_set", **values)

    def fence_device(self, agent: str, **parameters: object) -> None:
        device = self.add(self.sections["resources"], "primitive", id="fence", type=agent, **{"class": "stonith"})
        self.values(device, "instance_attributes", **parameters)

    def primitive(self, name: str, parent: xml.Element | None = None) -> str:
        place = self.sections["resources"] if parent is None else parent
        self.primitives[name] = self.add(
            place, "primitive", id=name, provider="twin", type="service", **{"class": "ocf"}
        )
        self.values(self.primitives[name], "instance_attributes", fixed=0, tunable=0)
        self.top[name] = place.get("id", name)
        return name

    def group(self, name: str, *members: str) -> str:
        group = self.add(self.sections["resources"], "group", id=name)
        for member in members:
            self.primitive(member, group)
        return name

    def clone(self, name: str, *, notify: bool, promoted_max: int = 0, **meta: object) -> str:
        clone = self.add(self.sections["resources"], "clone", id=f"{name}-clone")
        self.primitive(name, clone)
        self.values(clone, "meta_attributes", notify=str(notify).lower(), **meta)
        if notify:
            self.notified.append(name)
        if promoted_max:
            self.promotable.append(name)
            self.values(clone, "meta_attributes", promotable="true", promoted_max=promoted_max)
        return self.top[name]

    def machine(self, name: str) -> str:
        self.migratable.append(self.primitive(name))
        self.values(self.primitives[name], "meta_attributes", allow_migrate="true")
        return name

    def constraint(self, kind: str, /, **attributes: object) -> xml.Element:
        return self.add(self.sections["constraints"], f"rsc_{kind}", **attributes)

    def depends(self, resource: str, base: str, *, promoted: bool = False) -> None:
        role = {"with_rsc_role": "Promoted"} if promoted else {}
        self.constraint("colocation", rsc=resource, with_rsc=base, score="INFINITY", **role)
        self.constraint(
            "order", first=base, first_action="promote" if promoted else "start", then=resource, then_action="start"
        )

    def operations(self, name: str, faults: Sequence[Fault], on_fail: str) -> None:
        """Only a monitor that will fail runs often, and only an action that will hang has a short timeout."""
        own = [fault for fault in faults if fault.resource == name]
        hanging = {fault.action for fault in own if fault.mode == "hang"}
        interval = MONITOR_INTERVAL_S if any(fault.action == "monitor" for fault in own) else 3600
        block = xml.SubElement(self.primitives[name], "operations")
        monitor = {"name": "monitor", "timeout": HANG_S if "monitor" in hanging else 60}
        if name in self.promotable:
            self.add(block, "op", interval=interval, role="Promoted", on_fail=on_fail, **monitor)
            self.add(block, "op", interval=interval + 1, role="Unpromoted", **monitor)
        else:
            self.add(block, "op", interval=interval, on_fail=on_fail, **monitor)
        for action in sorted(hanging - {"monitor"}):
            self.add(block, "op", name="monitor" if action == "probe" else action, interval=0, timeout=HANG_S)

    def __str__(self) -> str:
        xml.indent(self.root)
        return xml.tostring(self.root, encoding="unicode")
