"""One stack in a lab with systemd, set up by its own pcs and pcsd."""

import json
import shutil
import xml.etree.ElementTree as xml
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

from ....lab import Lab, LabError, checked, wait_until
from ..cluster import Cluster
from ..engines import PACEMAKER, Engine
from .family import UNITS
from .scenario import InstalledScenario
from .services import Processes

SHARED = "/run/rhapsody-lab/twin"
SETUP_LIMIT_S = 240

# The lab installs our units itself. Pacemaker's daemons may not reboot anything.
START_DEBIANS_PCSD = """
    echo hacluster:rhapsody | chpasswd
    echo PCSD_WORKER_COUNT=1 >>/etc/default/pcsd
    for unit in corosync pacemaker; do
        printf '[Service]\\nCapabilityBoundingSet=~CAP_SYS_BOOT\\n' |
            install -D -m 644 /dev/stdin /etc/systemd/system/$unit.service.d/twin.conf
    done
    systemctl start pcsd
"""
# The first CIB spares each run the 20 s for which a new cluster looks for a DC.
START_PACEMAKER = """
    echo '<cib validate-with="pacemaker-3.9" admin_epoch="0" epoch="1" num_updates="0"><configuration><crm_config>
        <cluster_property_set id="cib-bootstrap-options"><nvpair id="deadtime" name="dc-deadtime" value="4s"/>
        </cluster_property_set></crm_config><nodes/><resources/><constraints/></configuration><status/></cib>' |
        install -o hacluster -g haclient -m 600 /dev/stdin /var/lib/pacemaker/cib/cib.xml
    systemctl start pacemaker
"""


class InstalledCluster(Cluster):
    scenario: InstalledScenario
    services: Processes

    def __init__(self, lab: Lab, engine: Engine, scenario: InstalledScenario, directory: Path) -> None:
        super().__init__(lab, engine, scenario, directory)
        self.services = Processes(self.services.directory)
        self.is_ours = engine != PACEMAKER
        self.upgrading: str | None = None

    @contextmanager
    def running(self) -> Iterator[None]:
        self.directory.mkdir(parents=True)
        self.note("boot")
        self.lab.do("up", "--systemd", "--nodes", str(len(self.scenario.nodes)), *["--bare"] * (not self.is_ours))
        try:
            self.form()
            yield
        finally:
            try:
                self.keep_logs()
            finally:
                self.lab.do("down")

    def form(self) -> None:
        self.services.install(self.scenario.devices)
        (self.services.directory / "configuration.xml").write_text(self.scenario.configuration)
        self.note("install")
        self.on_all(f"bash {SHARED}/node/install {' '.join(UNITS)}\n{'' if self.is_ours else START_DEBIANS_PCSD}")
        self.note("cluster setup")
        nodes = " ".join(self.scenario.nodes)
        setup = f"pcs host auth {nodes} -u hacluster -p rhapsody\npcs cluster setup twin {nodes}"
        checked(self.shell("n1", f"exec >&2\n{setup}", SETUP_LIMIT_S))
        self.note("start")
        self.on_all("systemctl start rhapsody-core" if self.is_ours else START_PACEMAKER)
        self.started = set(self.scenario.nodes)
        if not wait_until(self.is_idle, SETUP_LIMIT_S, 2):
            raise LabError(f"the {self.engine.name} cluster does not form; see {self.directory}")

    def on_all(self, script: str) -> None:
        with ThreadPoolExecutor() as pool:
            for result in pool.map(lambda node: self.shell(node, script, SETUP_LIMIT_S), self.scenario.nodes):
                checked(result)

    def keep_logs(self) -> None:
        """From the disks, since a node may be off."""
        disks = Path(json.loads((self.lab.directory / "state.json").read_text())["disks"])
        for node in self.scenario.nodes:
            for logs in *disks.glob(f"{node}/layer/*/var/log"), *disks.glob(f"{node}/layer-var/*/log"):
                for name in "rhapsody", "pacemaker", "corosync":
                    if (logs / name).is_dir():
                        shutil.copytree(logs / name, self.directory / node / name)
        if (calls := self.services.directory / "all-calls").exists():
            shutil.copy(calls, self.directory)

    def command(self, script: str, node: str | None = None) -> None:
        """An operator does not use the node that is being upgraded."""
        super().command(script, node or next((name for name in self.members() if name != self.upgrading), None))

    def is_idle(self) -> bool:
        """A process that has ended keeps the cluster busy until a monitor has found out."""
        members = self.members()
        if not members:
            return True
        try:
            status = xml.fromstring(self.query(members[0], "crm_mon --output-as xml"))
        except xml.ParseError:
            return False
        nodes, dc = status.findall("nodes/node"), status.find("summary/current_dc[@name]")
        online = [node.get("name") for node in nodes if node.get("online") == "true" and node.get("pending") != "true"]
        if dc is None or sorted(map(str, online)) != members or any(node.get("unclean") == "true" for node in nodes):
            return False
        roles = self.services.roles(members)
        for resource in status.iterfind("resources//resource"):
            believed = {node.get("name") for node in resource.iter("node")}
            is_device = resource.get("resource_agent", "").startswith("stonith:")
            if not is_device and not believed <= roles.get(resource.get("id", ""), {}).keys():
                return False
        return "S_IDLE" in self.query(members[0], f"crmadmin -S {dc.get('name')} 2>&1") and members == self.members()
