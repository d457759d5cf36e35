"""A lab of three nodes with fencing, and a browser that shows the console of n1."""

import os
import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from lab import Lab
from playwright.sync_api import Browser, Locator, Page, expect, sync_playwright

ENGINE = os.environ.get("ENGINE", "embedded")
TIMEOUT_MS = 60_000
expect.set_options(timeout=TIMEOUT_MS)


def start(lab: Lab, token_ms: int, systemd: bool) -> None:
    lab.do("up", *(["--systemd"] if systemd else []), *([f"--token={token_ms}"] if ENGINE == "embedded" else []))
    if systemd:
        for node in ("n1", "n2", "n3"):
            lab.ok(node, "ln -sf rhapsody-agent /usr/sbin/fence_rhapsody_lab")
    hosts = " ".join(f"n{n} addr=10.77.0.1{n}" for n in (1, 2, 3))
    script = f"""
        rhapsody host auth {hosts} -u hacluster -p rhapsody
        rhapsody cluster setup shop {hosts} --engine {ENGINE} --start --wait=180
        rhapsody property set stonith-action=off
        rhapsody resource defaults update resource-stickiness=100
        rhapsody stonith create power fence_rhapsody_lab pcmk_host_list='n1 n2 n3'
    """
    lab.ok("n1", script)


@contextmanager
def cluster(name: str, token_ms: int = 3000, systemd: bool = False) -> Iterator[Lab]:
    lab = Lab(Path(os.environ["RHAPSODY_BIN_DIR"]), f"console-{name}-{ENGINE}", limit_s=300)
    lab.remove()
    try:
        start(lab, token_ms, systemd or ENGINE == "pacemaker")
        yield lab
    finally:
        lab.remove()


@contextmanager
def chromium() -> Iterator[Browser]:
    flags = ["gpu", "quic", "background-networking", "component-update", "sync"]
    arguments = ["--no-proxy-server", "--ignore-certificate-errors", *(f"--disable-{flag}" for flag in flags)]
    with sync_playwright() as playwright:
        yield playwright.chromium.launch(executable_path=shutil.which("chromium"), args=arguments)


def new_page(browser: Browser, lab: Lab) -> Page:
    page = browser.new_page(base_url=lab.console_url, ignore_https_errors=True, viewport={"width": 1280, "height": 800})
    page.set_default_timeout(TIMEOUT_MS)
    page.goto("/")
    return page


def log_in(page: Page, user: str = "hacluster") -> None:
    page.get_by_label("User name").fill(user)
    page.get_by_label("Password").fill("rhapsody")
    press(page, "Log in")
    expect(page.locator("#connection")).to_have_text("Live")


def press(scope: Page | Locator, name: str) -> None:
    scope.get_by_role("button", name=name, exact=True).click()


def tile(page: Page, resource: str, node: str) -> Locator:
    return page.locator(f"#node-{node} [data-key={resource}]")
