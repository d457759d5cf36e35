"""Linux's watchdog drivers: a healthy node is not reset, and a fenced one is down before its service starts elsewhere."""

import socket
import threading
from functools import partial

from .guests import CLUSTER, MANAGEMENT, check

TIMEOUT_S = 6
DISK = "/dev/disk/by-id/virtio-sbd"
# QEMU's options, the modules to load, and how the driver names itself.
DRIVERS = {
    "i6300esb": ("-device i6300esb", "i6300esb", "i6300ESB"),
    "itco": ("-machine q35 -global ICH9-LPC.noreboot=off", "lpc_ich,iTCO_wdt", "iTCO_wdt"),
    "softdog": ("", "softdog", "Software Watchdog"),
    # This driver is not in sysfs, and would tell its name only if it were opened, which arms it.
    "ipmi": ("-device ipmi-bmc-sim,id=bmc -device isa-ipmi-kcs,bmc=bmc", "ipmi_si,ipmi_watchdog", "/dev/watchdog"),
}
# The kernel prints this when our feeder resets the machine, and not when the watchdog does.
RESET_BY_FEEDER = "sysrq: Resetting"


class Service:
    """Creates a resource on `first`, and records for each of its starts which guests were on at that moment."""

    def __init__(self, site, first):
        self.site, self.first, self.starts = site, first, []
        self.socket = socket.socket(type=socket.SOCK_DGRAM)
        self.socket.bind((f"10.77.{MANAGEMENT}.1", 7001))
        threading.Thread(target=self.listen, daemon=True).start()
        first.run(f"""
            rhapsody resource create service systemd:announce --disabled
            rhapsody constraint location service prefers {first.name}
            rhapsody resource enable service""")
        site.until("the service to start", lambda: self.starts)

    def listen(self):
        while name := self.socket.recv(100).decode().strip():
            self.starts.append((name, [guest for guest in self.site.guests.values() if guest.is_on()]))

    def await_move(self):
        self.site.until("the service to move", lambda: len(self.starts) > 1)
        (first, _), (second, running) = self.starts[:2]
        check(first == self.first.name != second, f"the service started on {first} and then on {second}")
        check(self.first not in running, f"the service started on {second} while {first} was still running")
        self.site.say(f"{first} was down when the service started on {second}")


def set_up(guests):
    names = " ".join(guest.name for guest in guests)
    guests[0].run(f"""
        rhapsody host auth {names} -u hacluster -p rhapsody
        rhapsody cluster setup watchdogs {names} totem token=3000""")


def outlast_watchdog(guest):
    """By the guest's clock, which is its watchdog's. iTCO takes two timeouts."""
    guest.run(f"sleep {2 * TIMEOUT_S + 2}")


def hung_node(driver, site):
    """With every process of the core stopped, nobody reads the pill, and only the watchdog can reset the node."""
    options, modules, identity = DRIVERS[driver]
    hardware = options.split() + site.disk("sbd", 8, serial="sbd")
    n1, n2 = guests = site.boot(hardware, hardware, modules=modules)
    check(identity in n2.run("rhapsody stonith sbd watchdog list"), f"'watchdog list' does not show {identity}")
    set_up(guests)
    n1.run(f"""
        rhapsody stonith sbd device setup device={DISK} watchdog-timeout={TIMEOUT_S} msgwait-timeout={2 * TIMEOUT_S} --force
        rhapsody stonith sbd enable device={DISK} watchdog=/dev/watchdog
        rhapsody cluster start --all --wait=300
        rhapsody stonith create pill fence_sbd devices={DISK}""")
    service = Service(site, n2)
    n1.run("rhapsody status wait 5min")
    site.allow_down(n2)
    n2.run("pkill -STOP -f '^[^ ]*rhapsody-core'")
    service.await_move()
    check(RESET_BY_FEEDER not in n2.console.read_text(errors="replace"), "the feeder has reset n2, not the watchdog")

    n1.run("rhapsody cluster stop --force")
    outlast_watchdog(n1)
    site.say("n1 was not reset, neither while it ran nor after its stop")


def diskless(site):
    """A node that is cut off goes down through its kernel, here with a watchdog that is not wired to reset."""
    hardware = ["-machine", "q35", "-global", "ICH9-LPC.noreboot=on"]
    n1, _, n3 = guests = site.boot(hardware, hardware, hardware, modules="lpc_ich,iTCO_wdt")
    set_up(guests)
    n1.run(f"""
        rhapsody stonith sbd enable watchdog=/dev/watchdog SBD_WATCHDOG_TIMEOUT={2 * TIMEOUT_S}
        rhapsody cluster start --all --wait=300
        rhapsody property set stonith-watchdog-timeout=-1""")
    service = Service(site, n3)
    n1.run("rhapsody status wait 5min")
    site.allow_down(n3)
    n3.cut(CLUSTER)
    service.await_move()


SCENARIOS = {driver: partial(hung_node, driver) for driver in DRIVERS} | {"diskless": diskless}
