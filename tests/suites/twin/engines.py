"""What differs between the two stacks: how their daemons start and stop, and whose tools the commands are."""

from dataclasses import dataclass


@dataclass(frozen=True)
class Engine:
    """Shell scripts for a node. `$RUN` is the directory of the run."""

    name: str
    install: str
    start: str
    stop: str
    witness: str


# The first CIB spares each run the 20 s for which a new cluster looks for a DC.
# Its daemons may not reboot anything: a node that fences itself is ended by its watchdog.
PACEMAKER = Engine(
    name="pacemaker",
    install="""
        echo '<cib validate-with="pacemaker-3.9" admin_epoch="0" epoch="1" num_updates="0"><configuration><crm_config>
            <cluster_property_set id="cib-bootstrap-options"><nvpair id="deadtime" name="dc-deadtime" value="4s"/>
            <nvpair id="fencing" name="stonith-enabled" value="false"/></cluster_property_set></crm_config>
            <nodes/><resources/><constraints/></configuration><status/></cib>' |
            install -o hacluster -g haclient -m 600 /dev/stdin /var/lib/pacemaker/cib/cib.xml
    """,
    start="""
        corosync
        timeout 60 sh -c 'until corosync-cmapctl -g totem.version; do sleep 0.5; done'
        if grep -q 'model: net' /etc/corosync/corosync.conf; then
            mkdir -p /run/corosync-qdevice
            setsid corosync-qdevice -f &
            echo $! >/run/qdevice.pid
        fi
        if [ -e /etc/rhapsody/watchdog-enabled ]; then
            set -a
            . /etc/default/sbd
            setpriv --bounding-set=-sys_boot sbd -p /run/sbd.pid watch
        fi
        setsid setpriv --bounding-set=-sys_boot pacemakerd &
        echo $! >/run/pacemakerd.pid
    """,
    stop="""
        for name in pacemakerd qdevice sbd corosync; do
            [ -e /run/$name.pid ] || continue
            read -r pid </run/$name.pid
            kill "$pid"
            tail --pid "$pid" -s 0.3 -f /dev/null
        done
    """,
    witness="mkdir -p /run/corosync-qnetd; setsid -f corosync-qnetd -f -s off",
)

EMBEDDED = Engine(
    name="embedded",
    install='[ -d "$RUN/tools" ] || rhapsody tools --install "$RUN/tools"',
    start="setsid -f rhapsody-core",
    stop="rhapsody-core stop --timeout 600",
    witness="""
        setsid -f rhapsody-pcsd
        timeout 60 sh -c 'until [ -S /run/rhapsody/pcsd.sock ]; do sleep 1; done'
        rhapsody qdevice setup model net --start
    """,
)
