"""A cluster of n1 and n2 with a power switch, for scenarios that test the system below it."""

import re
import socket
import threading

from .guests import MANAGEMENT, check


def serve_power_switch(site):
    """The other end of the guests' fence_harness."""
    server = socket.create_server((f"10.77.{MANAGEMENT}.1", 7002))

    def serve():
        while True:
            with server.accept()[0] as link:
                guest = site.guests[link.recv(100).decode().strip()]
                site.log(f"the switch turns {guest.name} off")
                guest.power_off()
                link.sendall(b"off\n")

    threading.Thread(target=serve, daemon=True).start()


def form(site):
    n1, n2 = site.guests["n1"], site.guests["n2"]
    serve_power_switch(site)
    n1.run("""
        rhapsody cluster init pair addr=10.77.0.11
        rhapsody cluster config update totem token=5000""")
    token = re.search(r"rhjoin\S+", n1.run("rhapsody cluster join-token create n2"))[0]
    n2.run(f"echo {token} | rhapsody cluster join")
    n2.run("""
        rhapsody resource op defaults update timeout=2min
        rhapsody stonith create power fence_harness pcmk_host_list=n1,n2""")
    site.say("n2 has joined n1")


def settle(guest):
    status = guest.run("rhapsody status wait 5min; rhapsody tools crm_mon -1")
    check("Failed Resource Actions" not in status, f"an action has failed:\n{status}")
