"""A lab of three nodes with fencing, and a browser that shows the console of n1."""

import os
import re
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager

from playwright.sync_api import Browser, Locator, Page, expect, sync_playwright

ENGINE = os.environ.get("ENGINE", "embedded")
TIMEOUT_MS = 60_000
expect.set_options(timeout=TIMEOUT_MS)


class Lab:
    def __init__(self, name: str) -> None:
        self.name = name
        self.url = ""

    def run(self, *words: str, check: bool = True) -> str:
        command = [os.environ["RHAPSODY_BIN_DIR"] + "/rhapsody", "lab", "--name", self.name, *words]
        done = subprocess.run(command, capture_output=True, text=True, timeout=300, check=False)
        assert done.returncode == 0 or not check, f"{words}: {done.stdout}{done.stderr}"
        return done.stdout

    def shell(self, script: str, node: str = "n1") -> str:
        return self.run("exec", node, "--", "sh", "-ec", script)

    def start(self, token_ms: int) -> None:
        self.run("up", "--systemd" if ENGINE == "pacemaker" else f"--token={token_ms}")
        if ENGINE == "pacemaker":
            for node in ("n1", "n2", "n3"):
                self.shell("ln -sf rhapsody-agent /usr/sbin/fence_rhapsody_lab", node)
        hosts = " ".join(f"n{n} addr=10.77.0.1{n}" for n in (1, 2, 3))
        self.shell(f"""
            rhapsody host auth {hosts} -u hacluster -p rhapsody
            rhapsody cluster setup shop {hosts} --engine {ENGINE} --start --wait=180
            rhapsody property set stonith-action=off
            rhapsody resource defaults update resource-stickiness=100
            rhapsody stonith create power fence_rhapsody_lab pcmk_host_list='n1 n2 n3'
        """)
        self.url = re.findall(r"https://[\d.:]+", self.run("console", "n1"))[0]


@contextmanager
def cluster(name: str, token_ms: int = 3000) -> Iterator[Lab]:
    lab = Lab(f"console-{name}-{ENGINE}")
    lab.run("down", check=False)
    try:
        lab.start(token_ms)
        yield lab
    finally:
        lab.run("down", check=False)


@contextmanager
def chromium() -> Iterator[Browser]:
    flags = ["gpu", "quic", "background-networking", "component-update", "sync"]
    arguments = ["--no-proxy-server", "--ignore-certificate-errors", *(f"--disable-{flag}" for flag in flags)]
    with sync_playwright() as playwright:
        yield playwright.chromium.launch(executable_path=shutil.which("chromium"), args=arguments)


def new_page(browser: Browser, lab: Lab) -> Page:
    page = browser.new_page(base_url=lab.url, ignore_https_errors=True, viewport={"width": 1280, "height": 800})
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
