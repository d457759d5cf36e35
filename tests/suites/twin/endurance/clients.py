"""usage: clients.py DIRECTORY [SERVICE]

Runs on the lab's client host. It writes 1, 2, 3, ... to each service over a lasting connection, and reads an earlier
write back each time. `DIRECTORY/SERVICE.writes` gets one of these words with each number:

    safe     acknowledged, and the recipe promises to keep it in a failover
    alone    acknowledged while no replica was attached
    missing  a read has not found this safe write

With SERVICE, it prints the numbers that this database has, or the version of this unit.
"""

import itertools
import os
import socket
import subprocess
import sys
import threading
import time
from contextlib import closing, suppress
from pathlib import Path

ADDRESSES = {name: f"10.77.0.{100 + n}" for n, name in enumerate(["postgres", "mariadb", "redis", "shop", "worker"])}
PASSWORD = "change-me"
PAUSE_S, RETRY_S, TIMEOUT_S = 0.25, 2, 8


class Connection:
    """A conversation in lines, with a port or with a database's own client program. Anything unexpected ends it."""

    def __init__(self, peer: tuple[str, int] | list[str]) -> None:
        self.process = None
        if isinstance(peer, tuple):
            self.socket = socket.create_connection(peer, TIMEOUT_S)
        else:
            self.socket, theirs = socket.socketpair()
            with theirs:
                environment, end = os.environ | {"PGPASSWORD": PASSWORD, "MYSQL_PWD": PASSWORD}, theirs.fileno()
                self.process = subprocess.Popen(peer, stdin=end, stdout=end, stderr=end, env=environment)
        self.socket.settimeout(TIMEOUT_S)
        self.lines = self.socket.makefile()

    def ask(self, request: str) -> str:
        self.socket.sendall(f"{request}\n".encode())
        return self.lines.readline().strip()

    def expect(self, request: str, answer: str) -> None:
        if (line := self.ask(request)) != answer:
            raise ValueError(line)

    def close(self) -> None:
        self.lines.close()
        self.socket.close()
        if self.process:
            self.process.kill()
            self.process.wait()


class Postgres(Connection):
    def __init__(self) -> None:
        login = f"host={ADDRESSES['postgres']} port=5440 user=postgres"
        super().__init__(["/usr/lib/postgresql/15/bin/psql", "-XAt", login])

    def write(self, number: int) -> bool:
        # A warning comes first if the commit may have reached no standby.
        self.expect(f"INSERT INTO orders VALUES ({number});", "INSERT 0 1")
        return True

    def has(self, number: int) -> bool:
        # A standby can hold the address for a moment, and may lag.
        return int(self.ask(f"SELECT count(*) + pg_is_in_recovery()::int FROM orders WHERE id = {number};")) > 0

    def contents(self) -> str:
        return self.ask("SELECT string_agg(id::text, ' ') FROM orders;")


class MariaDB(Connection):
    def __init__(self) -> None:
        super().__init__(["mariadb", "-BNn", "--skip-reconnect", "-h", ADDRESSES["mariadb"], "-u", "shop", "shop"])

    def status(self, name: str) -> int:
        return int(self.ask(f"SHOW GLOBAL STATUS LIKE 'Rpl_semi_sync_master_{name}';").rpartition("\t")[2])

    def write(self, number: int) -> bool:
        replicated = self.status("yes_tx")
        self.expect(f"INSERT INTO orders VALUES ({number}) RETURNING id;", str(number))
        return self.status("yes_tx") > replicated and self.status("clients") > 0

    def has(self, number: int) -> bool:
        return int(self.ask(f"SELECT count(*) FROM orders WHERE id = {number};")) > 0

    def contents(self) -> str:
        return self.ask("SET group_concat_max_len = 1 << 24; SELECT GROUP_CONCAT(id SEPARATOR ' ') FROM orders;")


class Redis(Connection):
    def __init__(self) -> None:
        super().__init__((ADDRESSES["redis"], 6379))
        self.expect(f"AUTH {PASSWORD}", "+OK")

    def write(self, number: int) -> bool:
        self.expect(f"SADD orders {number}", ":1")
        return self.ask("WAIT 1 1000") == ":1"

    def has(self, number: int) -> bool:
        return int(self.ask(f"SISMEMBER orders {number}")[1:]) > 0

    def contents(self) -> str:
        lines = [self.lines.readline().strip() for _ in range(2 * int(self.ask("SMEMBERS orders")[1:]))]
        return " ".join(lines[1::2])


class Unit(Connection):
    def write(self, number: int) -> bool:
        self.expect(f"add {number}", "1")
        return True

    def has(self, number: int) -> bool:
        return int(self.ask(f"has {number}")) > 0

    def contents(self) -> str:
        return self.ask("version")


def connect(name: str) -> Postgres | MariaDB | Redis | Unit:
    if name in ("shop", "worker"):
        return Unit((ADDRESSES[name], 8080 + (name == "worker")))
    return Postgres() if name == "postgres" else MariaDB() if name == "mariadb" else Redis()


def keep_writing(directory: Path, name: str) -> None:
    """It ends with the lab, which removes the directory."""
    numbers, last_safe = itertools.count(1), 0
    with (directory / f"{name}.writes").open("a", buffering=1) as log:
        while directory.exists():
            with suppress(OSError, ValueError), closing(connect(name)) as connection:
                for number in numbers:
                    is_safe = connection.write(number)
                    log.write(f"{'safe' if is_safe else 'alone'} {number}\n")
                    if last_safe and not connection.has(last_safe):
                        log.write(f"missing {last_safe}\n")
                    last_safe = number if is_safe else last_safe
                    time.sleep(PAUSE_S)
            time.sleep(RETRY_S)


if __name__ == "__main__":
    if sys.argv[2:]:
        with closing(connect(sys.argv[2])) as reader:
            print(reader.contents())
    else:
        for service in ADDRESSES:
            threading.Thread(target=keep_writing, args=(Path(sys.argv[1]), service)).start()
