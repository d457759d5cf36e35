"""The recipes of docs/storage.md. Whatever configures a node is on that page; this file waits, injects faults and checks."""

import itertools
import re
import socket
import threading
import time

from ..recipes import page
from .guests import CLUSTER, STORAGE, check

PAGE = "storage.md"
ADDRESS = "10.77.0.100"
ORDERS = "/srv/data/orders"

# What emulated machines and their boards need beyond the page, as patterns and their replacements.
FOR_EMULATION = {
    r"rhapsody batch <<END\n": r"\g<0>property set stonith-timeout=2min\nresource op defaults update timeout=2min\n",
    r"lanplus=1": r"\g<0> cipher=3",
    r"stonith create .*\\\n.*": r"\g<0> op monitor interval=1h",
    r"resource create \w+ ocf:heartbeat:.*": r"\g<0> op monitor interval=1min --no-default-ops",
    r"protocol C;": r"\g<0> ping-timeout 30;",
    r"resource-and-stonith;": r"\g<0> c-min-rate 10M;",
}


class Recipe:
    """A subclass has `start_client`, `is_ready` (either node could take over) and `inject_faults` (n2 has the service)."""

    def __init__(self, site, title):
        self.site, self.n1, self.n2 = site, site.guests["n1"], site.guests["n2"]
        self.title = title
        self.skipped = set(page.steps(PAGE, title))
        self.acknowledged = []

    def step(self, title):
        for nodes, script in page.blocks(PAGE, self.title, title):
            for pattern, replacement in FOR_EMULATION.items():
                script = re.sub(pattern, replacement, script)
            script = script.replace("YOUR-DISK", "virtio-data")
            script = script.replace("YOUR-LUN", "wwn-0x60014050000000000000000000000001")
            self.site.run_on([self.site.guests[name] for name in nodes], script)
        self.skipped.discard(title)

    def set_up(self):
        self.n1.run("rhapsody cluster init storage addr=10.77.0.11")
        self.n1.run("rhapsody cluster config update totem token=3000")
        token = re.search(r"rhjoin\S+", self.n1.run("rhapsody cluster join-token create n2"))[0]
        self.n2.run(f"echo {token} | rhapsody cluster join")
        self.step("Set up")

    def await_address(self, guest):
        self.site.until(f"the address on {guest.name}", lambda: guest.shows("ip -o address", f" {ADDRESS}/"))

    def await_writes(self, guest, when):
        self.await_address(guest)
        enough = len(self.acknowledged) + 10
        self.site.until(f"writes {when}", lambda: len(self.acknowledged) >= enough)
        acknowledged = set(self.acknowledged)
        lost = acknowledged - set(guest.run(f"tr -d '\\0' <{ORDERS}").split())
        check(not lost, f"{len(lost)} of {len(acknowledged)} acknowledged writes are lost {when}")
        self.site.say(f"{guest.name} has all {len(acknowledged)} acknowledged writes {when}")

    def settle(self):
        self.site.until("both nodes to be ready", self.is_ready)
        self.n1.run("rhapsody status wait 5min")
        status = self.n1.run("crm_mon -1")
        check("Failed Resource Actions" not in status, f"an action has failed:\n{status}")

    def rejoin_n2(self):
        self.n2.await_boot()
        self.site.keep_up(self.n2)
        self.step("Rejoin")
        self.settle()
        self.site.say("n2 has rejoined")

    def run(self):
        self.set_up()
        self.await_address(self.n1)
        self.start_client()
        self.await_writes(self.n1, "at the start")
        self.settle()
        self.step("Switch over")
        self.await_writes(self.n2, "after a switchover")
        self.settle()
        self.inject_faults()
        check(not self.skipped, f"steps of the page were not run: {self.skipped}")


class Drbd(Recipe):
    def __init__(self, site):
        guests = site.boot(site.disk("first", 64), site.disk("second", 64))
        # Listing the scenarios must work before pyghmi is installed.
        from . import ipmi

        ipmi.serve(guests)
        super().__init__(site, "DRBD")

    def start_client(self):
        def write():
            for number in map(str, itertools.count(1)):
                try:
                    with socket.create_connection((ADDRESS, 7000), timeout=3) as link:
                        link.sendall(f"{number}\n".encode())
                        if link.recv(100).decode() == f"{number}\n":
                            self.acknowledged.append(number)
                except OSError:
                    pass
                time.sleep(0.3)

        threading.Thread(target=write, daemon=True).start()

    def is_constrained(self):
        return "drbd-fence-by-handler" in self.n1.run("cibadmin -Q -o constraints")

    def is_ready(self):
        # The agent gives a secondary its full score at the first monitor after the resync.
        scores = "for node in n1 n2; do crm_attribute -N $node -l reboot -n master-drbd -G -q; done | xargs"
        return (
            self.n1.shows("cat /proc/drbd", "cs:Connected .* ds:UpToDate/UpToDate")
            and not self.is_constrained()
            and self.n1.shows(scores, "^10000 10000$")
        )

    def inject_faults(self):
        n1, n2, site = self.n1, self.n2, self.site
        n2.cut(STORAGE)
        site.until("the constraint of DRBD's handler", self.is_constrained)
        self.await_writes(n2, "without the replication link")
        n2.connect(STORAGE)
        self.settle()

        site.allow_down(n2)
        n2.power_off()
        self.await_writes(n1, "after a power cut")
        site.until("the fence device to switch n2 on", n2.is_on)
        self.rejoin_n2()


class PlannedDrbd(Drbd):
    """The comparison of replicas, on the output of the real drbdsetup."""

    def run(self):
        self.set_up()
        self.await_address(self.n1)
        self.start_client()
        self.await_writes(self.n1, "at the start")
        self.settle()
        self.refuse_without_link()
        self.compared("rhapsody node drain n1 --watch 5s")
        self.await_writes(self.n2, "after a drain")
        self.compared("rhapsody node return n1")
        self.settle()
        report = self.compared("rhapsody cluster rehearse --yes --watch 5s")
        check("Result: passed" in report, f"the rehearsal has not passed:\n{report}")
        self.await_writes(self.n2, "after a rehearsal")
        self.settle()

    def compared(self, command: str) -> str:
        """Runs a command that must succeed, without the warning that the replica could not be compared."""
        output = self.n1.run(command)
        check("is not known" not in output, f"'{command}' has not compared the replica:\n{output}")
        return output

    def refuse_without_link(self) -> None:
        self.n2.cut(STORAGE)
        self.site.until("the constraint of DRBD's handler", self.is_constrained)
        report = self.n1.run("drbdsetup status --verbose data; rhapsody cluster check || true")
        check("drbd on n2 is not connected" in report, f"the check has not found the lost link:\n{report}")
        self.n1.run("if rhapsody node drain n1; then false; fi")
        self.await_writes(self.n1, "after a refused drain")
        self.n2.connect(STORAGE)
        self.settle()


class Nfs(Recipe):
    """n3 is the storage array, with Linux's iSCSI target, and also the NFS client."""

    def __init__(self, site):
        *_, self.n3 = site.boot([], [], site.disk("array", 256))
        self.n3.run("/usr/local/sbin/array /dev/disk/by-id/virtio-data")
        super().__init__(site, "NFS on shared LVM")

    def start_client(self):
        self.n3.run(f"mount -t nfs4 -o hard,timeo=50 {ADDRESS}:/ /mnt")
        link = self.n3.shell("/usr/local/sbin/orders count /mnt/orders")
        link.settimeout(None)
        errors = []

        def read():
            for line in link.makefile(errors="replace"):
                (self.acknowledged if line.strip().isdigit() else errors).append(line.strip())

        threading.Thread(target=read, daemon=True).start()
        self.site.invariants["client"] = lambda: check(not errors, f"the NFS client has failed: {errors}")

    def count_keys(self, guest):
        keys = guest.run("sg_persist --no-inquiry --read-keys /dev/sda")
        return len(set(re.findall(r"^ +(0x\w+)$", keys, re.MULTILINE)))

    def is_ready(self):
        return self.count_keys(self.n1) == 2

    def inject_faults(self):
        n1, n2, site = self.n1, self.n2, self.site
        n2.cut(CLUSTER)
        self.await_address(n1)
        check(self.count_keys(n1) == 1, "n1 has the address, and n2 still has its key")
        # Behind the logical volume, where nothing is stored.
        write = "dd if=/dev/zero of=/dev/sda bs=1M seek=250 count=1 oflag=direct"
        n1.run(write)
        check(n2.attempt(write)[0] == 1, "n2 can still write to the disk")
        self.await_writes(n1, "after a cut link")

        site.allow_down(n2)
        n2.power_off()
        n2.connect(CLUSTER)
        n2.power_on()
        self.rejoin_n2()

        site.allow_down(n1)
        n1.power_off()
        self.await_writes(n2, "after a power cut")
        check(self.count_keys(n2) == 1, "n2 has the service, and n1 still has its key")


SCENARIOS = {
    "drbd": lambda site: Drbd(site).run(),
    "drbd-planned": lambda site: PlannedDrbd(site).run(),
    "nfs": lambda site: Nfs(site).run(),
}
