"""Renders the main views of a sound cluster, of a failover and of two outages, in light, dark and narrow."""

import json
import sys

from harness import chromium, cluster, log_in, new_page, press, tile
from lab import Lab, LabError
from playwright.sync_api import Page, expect

SERVICES = """
    create() { name=$1 agent=$2 text=$3; shift 3
        rhapsody resource create $name ocf:heartbeat:$agent "$@"
        cibadmin --modify --xml-text "<primitive id='$name' description='$text'/>"
    }
    rhapsody property set stop-all-resources=true
    create db Stateful 'Orders database' promotable
    create queue Dummy 'Job queue' state=/run/queue op monitor interval=1s
    create mailer Dummy 'Order mail'
    create reports Dummy 'Monthly reports' --disabled
    rhapsody constraint location queue prefers n1=50
    rhapsody constraint order promote db-clone then queue kind=Optional
    rhapsody constraint order queue then mailer
    rhapsody constraint order queue then reports
    rhapsody constraint colocation add mailer with queue
    rhapsody property set stop-all-resources=
    rhapsody status wait
"""
SOUND = """
    rhapsody resource create vip ocf:heartbeat:IPaddr2 ip=10.77.0.100 cidr_netmask=24 group www
    rhapsody resource create web systemd:website group www
    rhapsody resource create mail-ip ocf:heartbeat:IPaddr2 ip=10.77.0.101 cidr_netmask=24 --wait
    rhapsody cluster enable --all
    rhapsody property set stonith-action=reboot
"""
UNIT = """
    mkdir -p /srv/website && echo fine > /srv/website/health
    printf '[Service]\\nExecStart=/usr/bin/python3 -u -m http.server -d /srv/website 8080\\n' \\
        > /etc/systemd/system/website.service
    systemctl daemon-reload
"""


def shoot(page: Page, name: str) -> None:
    for variant, width in [("narrow", 390), ("dark", 1280), ("light", 1280)]:
        page.emulate_media(color_scheme="dark" if variant == "dark" else "light")
        page.set_viewport_size({"width": width, "height": 800})
        whole = page.get_by_role("dialog").count() == 0
        page.screenshot(path=f"{sys.argv[1]}/{name}-{variant}.png", full_page=whole, animations="disabled")


def add_the_website(page: Page, lab: Lab) -> None:
    press(page, "Add service")
    fields = {"Name": "website", "Unit": "website", "Address": "10.77.0.100/24"}
    for label, value in (fields | {"URL to check": "http://127.0.0.1:8080/health"}).items():
        page.get_by_label(label, exact=True).fill(value)
    shoot(page, "add-service")
    press(page, "Review")
    press(page.get_by_role("dialog"), "Create")
    expect(page.locator("#board")).to_contain_text("10.77.0.100")
    lab.ok("n1", "rhapsody constraint location website prefers n3=80 n2=50; rhapsody status wait")
    lab.ok("n1", "crm_resource --locate -r website | grep -q n3 || rhapsody resource move website n3")
    page.goto("/ui/resource?id=website")
    expect(page.locator("#checks")).to_contain_text("Passing")
    expect(page.locator("#events")).to_contain_text("website-unit started on n3")
    expect(page.locator("#unit-log")).to_contain_text("GET /health")
    shoot(page, "service")
    page.goto("/")


def tour(page: Page, lab: Lab) -> None:
    shoot(page, "login")
    log_in(page)
    add_the_website(page, lab)
    tile(page, "website", "n3").drag_to(page.locator("#node-n2"))
    expect(page.locator(".plan")).to_be_visible()
    shoot(page, "move")
    press(page, "Cancel")
    press(page, "Add resource")
    press(page, "Virtual IP")
    page.get_by_label("Name", exact=True).fill("admin-ip")
    press(page, "Review")
    expect(page.locator("[aria-invalid]")).to_be_visible()
    shoot(page, "form")
    press(page, "Cancel")
    lab.do("crash", "n3")
    expect(page.locator("#failover")).to_contain_text("Recovered in")
    page.reload()
    expect(page.locator("#recent")).to_contain_text("started on n2")
    shoot(page, "overview")
    lab.ok("n1", "rm /run/queue")
    expect(page.locator("#problems")).to_contain_text("monitor of queue failed")
    for path in ("resources", "resource?id=queue", "constraints", "failovers", "changes", "configurations"):
        page.goto(f"/ui/{path}")
        shoot(page, path.partition("?")[0])
    page.goto("/")
    lab.do("partition", "n1,n2 / client")
    expect(page.locator("#stale")).to_contain_text("Connection lost")
    shoot(page, "disconnected")


def prove_the_failovers(lab: Lab) -> None:
    """Rehearses and fences, as the check advises, until it has nothing left to test."""
    # A lab's node can be back before its services have moved. That tests no takeover, and needs another round.
    for _ in range(8):
        lab.ok("n1", "rhapsody status wait; rhapsody cluster rehearse --yes --watch 1s")
        tested = json.loads(lab.ok("n1", "rhapsody cluster check --json"))["tested"]
        if not tested["not_tested"]:
            return
        node = tested["next_node"]
        if not node:
            raise LabError(f"the check advises no test: {tested['advice']}")
        lab.ok("n2" if node == "n1" else "n1", f"rhapsody stonith test {node} --really")
    raise LabError("the check still advises a test")


def show_a_sound_cluster(page: Page) -> None:
    log_in(page)
    expect(page.locator("main")).to_contain_text("The takeovers and the fencing worked")
    shoot(page, "ready")


def show_outages(page: Page, lab: Lab) -> None:
    log_in(page)
    lab.ok("n1", "rhapsody resource create files ocf:heartbeat:Dummy state=/run/shop/state group shop")
    lab.ok("n1", "rhapsody resource create web ocf:heartbeat:Dummy group shop; rhapsody status wait")
    expect(page.locator("#problems")).to_contain_text("files, web are down")
    expect(page.locator("#readiness .good")).to_have_count(0)
    shoot(page, "outage")
    for node in ("n1", "n2", "n3"):
        lab.ok(node, "mkdir /run/shop")
    script = """
        rhapsody constraint location shop prefers n3
        rhapsody resource cleanup files
        rhapsody stonith update power pcmk_host_map='n1:n1;n2:n2;n3:gone'
        rhapsody status wait
    """
    lab.ok("n1", script)
    lab.do("crash", "n3")
    expect(page.locator("#problems")).to_contain_text("could not be fenced")
    expect(page.locator("#readiness .good, #failover .good, .recovered, #board a.good")).to_have_count(0)
    shoot(page, "failed-fencing")


def main() -> None:
    with cluster("outages") as lab, chromium() as browser:
        show_outages(new_page(browser, lab), lab)
    with cluster("sound", systemd=True) as lab, chromium() as browser:
        for node in ("n1", "n2", "n3"):
            lab.ok(node, UNIT)
        lab.ok("n1", SOUND)
        prove_the_failovers(lab)
        show_a_sound_cluster(new_page(browser, lab))
    with cluster("screenshots", token_ms=1000, systemd=True) as lab, chromium() as browser:
        for node in ("n1", "n2", "n3"):
            lab.ok(node, UNIT)
        lab.ok("n1", SERVICES)
        tour(new_page(browser, lab), lab)
    print(f"the screenshots are in {sys.argv[1]}")


if __name__ == "__main__":
    main()
