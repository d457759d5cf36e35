"""A cluster, a witness, a copy and a failover, while the kernel enforces Debian's policy with our module."""

import http.client
import re

from . import pair
from .guests import CLUSTER, check

ADDRESS = "10.77.0.100"
TYPES = {"/run": "pacemaker_runtime_t", "/var/lib": "pacemaker_var_lib_t", "/var/log": "corosync_var_log_t"}
# A denial counts if it names one of our programs, or one of the types that our files have in this policy.
OURS = r"rhapsody|pacemaker_\w+_t|corosync_\w+_t|comm=\"(crm_|cibadmin)"
DRBD = """
echo 'global { usage-count no; }' >/etc/drbd.d/global_common.conf
cat >/etc/drbd.d/data.res <<END
resource data {
    device /dev/drbd0;
    disk /dev/vdb;
    meta-disk internal;
    net { protocol C; ping-timeout 30; }
    disk { fencing resource-and-stonith; }
    handlers { fence-peer /usr/lib/drbd/crm-fence-peer.sh; }
    on n1 { address 10.77.1.11:7789; }
    on n2 { address 10.77.1.12:7789; }
}
END
modprobe drbd
drbdadm create-md data
# Both disks count as up to date, which saves the first resync.
drbdmeta --force 0 v08 /dev/vdb internal set-gi 1000:0:0:0:1:1"""
SERVICE = f"""rhapsody batch <<END
resource create drbd ocf:linbit:drbd drbd_resource=data --no-default-ops \
    op monitor interval=59s role=Promoted monitor interval=60s role=Unpromoted
resource promotable drbd meta notify=true
resource create web ocf:heartbeat:nginx op monitor interval=1min --no-default-ops
resource create address ocf:rhapsody:IPaddr2 ip={ADDRESS} cidr_netmask=24
resource group add service web address
constraint colocation add service with Promoted drbd-clone
constraint order promote drbd-clone then start service
constraint location service prefers n1=50
END"""


def check_type(guest, command, wanted):
    """Each context that the command prints must have that type."""
    types = {context.split(":")[2] for context in guest.run(command).split()}
    check(types == {wanted}, f"on {guest.name}, '{command}' shows {types}, and not {wanted}")


def check_labels(guest):
    for parent, wanted in TYPES.items():
        check_type(guest, f"find {parent}/rhapsody* -ignore_readdir_race -printf '%Z '", wanted)


def add_witness(site, n1, n3):
    n3.run("rhapsody qdevice setup model net --enable --start")
    n1.run("""
        rhapsody host auth n3 -u hacluster -p rhapsody
        rhapsody quorum device add model net host=n3 algorithm=ffsplit""")
    site.until("the witness's vote", lambda: n1.shows("rhapsody quorum device status", "^Vote: +granted"))
    site.say("the witness votes")


def copy_files(site, n1, n2):
    """Replaces a file with a label of its own, and adds a file, a link, and a directory for which the policy has a rule."""
    n2.run("cd /var/www/html; touch -d yesterday kept; chcon -t public_content_t kept")
    n1.run("""
        cd /var/www/html
        echo copied | tee kept page
        ln -s page index.html
        mkdir -p /etc/letsencrypt/{archive,live}
        echo certificate >/etc/letsencrypt/archive/cert1.pem
        ln -s ../archive/cert1.pem /etc/letsencrypt/live/cert.pem
        rhapsody cluster copy /var/www/html /etc/letsencrypt --yes""")
    check_type(n2, "cd /var/www/html; cmp kept page; stat -c %C kept", "public_content_t")
    check_type(n2, "stat -c %C /var/www/html/{page,index.html}", "httpd_sys_content_t")
    check_type(n2, "stat -c %C /etc/letsencrypt{,/*,/*/*}", "tls_privkey_t")
    site.say("the copied files have their labels")


def check_service(site, guest):
    site.until(f"the address on {guest.name}", lambda: guest.shows("ip -o address", f" {ADDRESS}/"))
    pair.settle(guest)
    check(guest.shows("cat /proc/drbd", "ro:Primary/"), f"DRBD is not promoted on {guest.name}")
    check_type(guest, "ps -o label= -C nginx", "httpd_t")
    client = http.client.HTTPConnection(ADDRESS, timeout=120)
    client.request("GET", "/")
    page = client.getresponse().read()
    check(page == b"copied\n", f"{guest.name} serves {page}")
    check_labels(guest)
    site.say(f"{guest.name} has promoted DRBD, and its confined nginx serves the page")


def check_denials(guest):
    denials = re.findall("avc: +denied.*", guest.console.read_text(errors="replace"))
    ours = [denial for denial in denials if re.search(OURS, denial)]
    check(not ours, f"on {guest.name}, the policy has denied:\n" + "\n".join(ours[:20]))


def load_again(guest):
    """The image got the module while no policy was running. This is an upgrade on a running host, with labels to repair."""
    warning = guest.run("chcon -R -t var_lib_t /var/lib/rhapsody-witness; /usr/lib/rhapsody/selinux-module load")
    check(not warning, warning)
    guest.run("systemctl restart rhapsody-witness")
    check_labels(guest)


def run(site):
    n1, n2, n3 = guests = site.boot(site.disk("first", 16), site.disk("second", 16), [])
    site.run_on(guests, '[ "$(getenforce)" = Enforcing ]')
    check_type(n1, "stat -c %C /usr/lib/ocf/resource.d/linbit/drbd", "drbd_exec_t")
    site.run_on([n1, n2], DRBD)
    pair.form(site)
    add_witness(site, n1, n3)
    copy_files(site, n1, n2)
    n1.run(SERVICE)
    check_service(site, n1)

    # It loses the witness too, so n2 gets the vote and fences it.
    site.allow_down(n1)
    n1.cut(CLUSTER)
    check_service(site, n2)
    check(not n1.is_on(), "n1 was not fenced")
    n3.run("grep -r . /var/lib/rhapsody-witness/clusters")
    check_labels(n3)
    for guest in guests:
        check_denials(guest)
    site.say("nothing of ours was denied")

    site.allow_down(n2)
    n2.power_off()
    load_again(n3)
