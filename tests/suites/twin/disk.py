"""A loop device for sbd, or for the state of a node. Nodes see only those that are older than their boot."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from ...lab import checked, run


class Disk:
    def __init__(self, image: Path) -> None:
        self.image = image
        self.device = ""

    @contextmanager
    def attached(self) -> Iterator[None]:
        self.device = checked(run("losetup", "--find", "--show", self.image)).strip()
        try:
            self.image.with_suffix(".device").symlink_to(self.device)
            yield
        finally:
            checked(run("losetup", "--detach", self.device))

    @contextmanager
    def away(self) -> Iterator[None]:
        content = self.image.read_bytes()
        self.replace(b"")
        yield
        self.replace(content)

    def replace(self, content: bytes) -> None:
        self.image.write_bytes(content)
        checked(run("losetup", "--set-capacity", self.device))
