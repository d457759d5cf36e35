"""An arm64 node installs the package, joins an x86-64 node, fences it, and takes its service over."""

from . import pair
from .guests import CLUSTER, MANAGEMENT, check
from .watchdogs import Service


def run(site):
    n1, n2 = site.boot([], [])
    processors = [guest.run("uname -m").strip() for guest in (n1, n2)]
    check(processors == ["x86_64", "aarch64"], f"the guests' processors are {processors}")
    # Debian's packages were only unpacked, so dpkg does not know them.
    n2.run("dpkg --install --force-depends /root/rhapsody_*_arm64.deb")
    pair.form(site)
    service = Service(site, n1)
    n2.run("""rhapsody batch <<END
        resource create address ocf:rhapsody:IPaddr2 ip=10.77.0.100 cidr_netmask=24
        constraint colocation add address with service\nEND
        rhapsody status wait 5min""")
    check(n1.shows("ip -o address", " 10.77.0.100/"), "n1 lacks the address")
    first, second = (guest.run("rhapsody cluster cib --config") for guest in (n1, n2))
    check(first == second, "the nodes have different configurations")

    site.allow_down(n1)
    # It cannot reach the power switch, so n2 wins the race.
    n1.cut(MANAGEMENT)
    n1.cut(CLUSTER)
    service.await_move()
    site.until("the address on n2", lambda: n2.shows("ip -o address", " 10.77.0.100/"))
    pair.settle(n2)
