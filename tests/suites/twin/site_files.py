"""The files that `boot` gives to each node. They are the same for both engines."""

import os
import shutil
from pathlib import Path

from ...lab import address, checked, run
from .scenario import SBD_DISK, TOKEN_S, WATCHDOG_S, Scenario

HERE = Path(__file__).resolve().parent


def write(directory: Path, scenario: Scenario, programs: Path) -> None:
    for name in "ocf/twin", "sbin", "etc/corosync", "etc/default", "etc/rhapsody", *scenario.nodes:
        (directory / name).mkdir(parents=True)
    shutil.copy(HERE / "agent", directory / "ocf/twin/service")
    shutil.copy(HERE / "boot", directory)
    (directory / "sbin/fence_rhapsody_lab").symlink_to(programs / "rhapsody-agent")
    (directory / "configuration.xml").write_text(scenario.configuration)
    (directory / "etc/corosync/corosync.conf").write_text("\n".join(corosync_conf(scenario)) + "\n")
    key = directory / "etc/corosync/authkey"
    key.touch(0o600)
    key.write_bytes(os.urandom(256))
    if scenario.fencing != "power":
        (directory / "etc/rhapsody/watchdog-enabled").touch()
        (directory / "etc/default/sbd").write_text(sbd_settings(scenario))
    if scenario.fencing == "disk":
        (directory / "sbd.img").write_bytes(bytes(4 << 20))
    if any(step.condition and "stall" in step.condition[0] for step in scenario.steps):
        for node in scenario.nodes:
            checked(run("mkfs.ext4", "-q", directory / f"{node}.img", "64M"))


def sbd_settings(scenario: Scenario) -> str:
    settings = {
        "WATCHDOG_DEV": "/dev/watchdog",
        "WATCHDOG_TIMEOUT": WATCHDOG_S[scenario.fencing],
        "PACEMAKER": "yes",
        "SYNC_RESOURCE_STARTUP": "yes",
        "TIMEOUT_ACTION": "noflush,reboot",
        "MOVE_TO_ROOT_CGROUP": "no",
    }
    if scenario.fencing == "disk":
        settings["DEVICE"] = SBD_DISK
    return "".join(f"SBD_{name}={value}\n" for name, value in settings.items())


def section(title: str, /, *inner: list[str], **values: object) -> list[str]:
    lines = [f"{name}: {value}" for name, value in values.items()] + [line for part in inner for line in part]
    return [f"{title} {{", *(f"    {line}" for line in lines), "}"]


def quorum(scenario: Scenario) -> list[str]:
    if not scenario.quorum_device:
        return section("quorum", provider="corosync_votequorum", two_node=int(len(scenario.nodes) == 2))
    net = section("net", host=address(scenario.witness), algorithm="ffsplit", tls="off")
    device = section("device", net, model="net", votes=1, sync_timeout=15000)
    return section("quorum", device, provider="corosync_votequorum")


def corosync_conf(scenario: Scenario) -> list[str]:
    nodes = [section("node", ring0_addr=address(node), name=node, nodeid=node[1:]) for node in scenario.nodes]
    # By default the token circles 30 times after each message, which would be most of the cost of a run.
    totem = {"crypto_cipher": "aes256", "crypto_hash": "sha256", "seqno_unchanged_const": 2}
    return [
        *section("totem", version=2, cluster_name="twin", transport="knet", token=TOKEN_S * 1000, **totem),
        *section("nodelist", *nodes),
        *quorum(scenario),
        *section("logging", to_logfile="yes", logfile="/var/log/corosync.log", to_syslog="no", timestamp="on"),
        # The control groups are the machine's.
        *section("system", move_to_root_cgroup="no"),
    ]
