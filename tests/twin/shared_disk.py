"""The disk of sbd: a loop device that all nodes see."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from .lab import checked, run


class SharedDisk:
    def __init__(self, image: Path) -> None:
        self.image = image
        self.device = ""

    @contextmanager
    def attached(self) -> Iterator[None]:
        self.image.write_bytes(bytes(4 << 20))
        self.device = checked(run("losetup", "--find", "--show", self.image)).strip()
        try:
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
