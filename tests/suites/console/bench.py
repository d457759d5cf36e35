"""The browser's part of `make bench ONLY=console`. Takes the number of runs and a large overview; prints JSON."""

import json
import sys
from pathlib import Path

from harness import chromium, cluster, log_in, new_page
from lab import Lab
from playwright.sync_api import Page, expect
from screenshots import SERVICES

TRANSFERRED = """() => {
    const files = new Map(performance.getEntries().map((entry) => [entry.name, entry.transferSize ?? 0]));
    return [...files.values()].reduce((sum, size) => sum + size);
}"""
WATCH = """(state) => {
    window.shownAt = new Promise((resolve, reject) => {
        const badge = document.querySelector("#node-n3 .badge");
        new MutationObserver(() => badge.textContent === state && resolve(Date.now()))
            .observe(badge, { subtree: true, characterData: true, childList: true });
        setTimeout(reject, 60000);
    });
}"""
# Takes the place of the page's scripts, which would replace it with the lab's overview.
PAINTED = """window.painted = new Promise((resolve) => requestAnimationFrame(() => setTimeout(() =>
    resolve(performance.now() - performance.getEntriesByType("navigation")[0].responseStart))));"""


def event_delay(page: Page, lab: Lab, command: str, state: str) -> float:
    """From the time in the journal until the document shows the change. The lab shares the browser's clock."""
    page.evaluate(WATCH, state)
    lab.ok("n1", f"rhapsody node {command} n3 --wait")
    events = map(json.loads, lab.ok("n1", "grep config /var/log/rhapsody/journal.jsonl").splitlines())
    return page.evaluate("window.shownAt") - max(event["wall_ms"] for event in events if event["code"] == "config")


def paint_times(page: Page, overview: Path, runs: int) -> list[float]:
    page.route("**/large", lambda route: route.fulfill(path=overview))
    page.route("**/*.js", lambda route: route.fulfill(body=PAINTED, content_type="text/javascript"))
    times = []
    for _ in range(runs):
        page.goto("/large")
        times.append(page.evaluate("window.painted"))
    expect(page.locator(".tiles .good")).to_have_count(1000)
    page.screenshot(path=overview.with_suffix(".png"))
    return times


def main() -> None:
    runs = int(sys.argv[1])
    with cluster("bench") as lab, chromium() as browser:
        lab.ok("n1", SERVICES)
        page = new_page(browser, lab)
        log_in(page)
        expect(page.locator("#recent .log")).to_be_visible()
        size = page.evaluate(TRANSFERRED) / 1000
        changes = [("maintenance", "Maintenance"), ("unmaintenance", "Online")] * runs
        delays = [event_delay(page, lab, *change) for change in changes]
        print(json.dumps({"size": [size], "event": delays, "paint": paint_times(page, Path(sys.argv[2]), runs)}))


if __name__ == "__main__":
    main()
