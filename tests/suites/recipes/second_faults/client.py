"""usage: client.py write DIRECTORY NODES | read SERVICE

Runs on the lab's client host. `write` sends 1, 2, 3, ... to each service over a lasting connection, and appends each
acknowledged number with the time to DIRECTORY/SERVICE.writes. It also asks each node for its role, and appends the time
to SERVICE.twice if two would take writes. `read` prints the numbers that a database has.

Redis, and PAF on two nodes, replicate asynchronously. Their client gives a replica a second to get each write, so
that a power cut loses none by chance.
"""

import http.client
import itertools
import socket
import sys
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any

import psycopg2
import pymysql
import redis

PASSWORD = "change-me"
SILENCE_MS = 2000
PAUSE_S = 0.3
ERRORS = (OSError, http.client.HTTPException, psycopg2.Error, pymysql.Error, redis.RedisError)


def stream(host: str, port: int) -> socket.socket:
    """It waits for an answer for as long as the server's kernel is there."""
    connection = socket.create_connection((host, port), timeout=2)
    connection.settimeout(None)
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    for option, value in (socket.TCP_KEEPIDLE, 1), (socket.TCP_KEEPINTVL, 1), (socket.TCP_USER_TIMEOUT, SILENCE_MS):
        connection.setsockopt(socket.IPPROTO_TCP, option, value)
    return connection


class Database:
    connection: Any

    def ask(self, statement: str) -> list[Any]:
        with self.connection.cursor() as cursor:
            cursor.execute(statement)
            return [row[0] for row in cursor.fetchall()]

    def write(self, number: int) -> None:
        self.ask(f"INSERT INTO orders VALUES ({number}) RETURNING id")

    def read(self) -> list[int]:
        return self.ask("SELECT id FROM orders")


class Postgres(Database):
    def __init__(self, host: str, port: int = 5440) -> None:
        self.connection = psycopg2.connect(
            f"host={host} port={port} user=postgres password={PASSWORD} sslmode=disable "
            f"connect_timeout=5 keepalives_idle=1 keepalives_interval=1 tcp_user_timeout={SILENCE_MS}"
        )
        self.connection.autocommit = True

    def is_primary(self) -> bool:
        return self.ask("SELECT pg_is_in_recovery()") == [False]


class Paf(Postgres):
    def __init__(self, host: str) -> None:
        super().__init__(host, 5441)

    def write(self, number: int) -> None:
        super().write(number)
        [position] = self.ask("SELECT pg_current_wal_lsn()")
        for _ in range(10):
            if self.ask(f"SELECT 1 FROM pg_stat_replication WHERE flush_lsn >= '{position}'"):
                return
            time.sleep(0.1)


class MariaDB(Database):
    def __init__(self, host: str) -> None:
        self.connection = pymysql.Connection(
            user="shop", password=PASSWORD, database="shop", autocommit=True, defer_connect=True
        )
        self.connection.connect(stream(host, 3306))

    def is_primary(self) -> bool:
        return self.ask("SELECT @@read_only") == [0]


class Redis:
    def __init__(self, host: str) -> None:
        self.server = redis.Redis(host, password=PASSWORD, socket_connect_timeout=2, socket_timeout=4)

    def write(self, number: int) -> None:
        self.server.pipeline(transaction=False).sadd("orders", number).wait(1, 1000).execute()

    def read(self) -> list[int]:
        return [int(number) for number in self.server.smembers("orders")]

    def is_primary(self) -> bool:
        """Each server starts as a primary, and the agent then demotes it."""
        facts = self.server.info()
        return bool(facts["role"] == "master" and facts["uptime_in_seconds"] > 30)


class Web:
    def __init__(self, host: str) -> None:
        self.connection = http.client.HTTPConnection(host, timeout=2)

    def status(self, method: str, path: str) -> int:
        self.connection.request(method, path, "")
        with self.connection.getresponse() as response:
            response.read()
            return response.status

    def write(self, number: int) -> None:
        if self.status("PUT", f"/{number}") != http.client.CREATED:
            raise http.client.HTTPException

    def is_primary(self) -> bool:
        return self.status("GET", "/health") == http.client.OK


CONNECT: dict[str, Callable[[str], Any]] = {
    "redis": Redis,
    "mariadb": MariaDB,
    "pgsql": Postgres,
    "paf": Paf,
    "web": Web,
}


class Server:
    """Connects again after an error."""

    def __init__(self, name: str, host: str | None = None) -> None:
        self.connect = partial(CONNECT[name], host or f"10.77.0.{100 + list(CONNECT).index(name)}")
        self.connection = None

    def succeeds(self, request: Callable[[Any], object]) -> bool:
        with suppress(*ERRORS):
            self.connection = self.connection or self.connect()
            return request(self.connection) is not False
        self.connection = None
        return False

    def writes(self, number: int) -> bool:
        return self.succeeds(lambda connection: connection.write(number))

    def is_primary(self) -> bool:
        return self.succeeds(lambda connection: connection.is_primary())


def keep_writing(directory: Path, name: str) -> None:
    """It ends with the lab, which removes the directory."""
    server = Server(name)
    with (directory / f"{name}.writes").open("a", buffering=1) as log:
        for number in itertools.takewhile(lambda _: directory.exists(), itertools.count(1)):
            if server.writes(number):
                print(number, time.monotonic(), file=log)
            time.sleep(PAUSE_S)


def keep_counting_primaries(directory: Path, name: str, nodes: int) -> None:
    servers = [Server(name, f"10.77.0.{11 + n}") for n in range(nodes)]
    with (directory / f"{name}.twice").open("a", buffering=1) as log:
        while directory.exists():
            primaries = [server for server in servers if server.is_primary()]
            # The role may have moved between the two answers.
            if len(primaries) > 1 and primaries[0].is_primary():
                print(time.monotonic(), file=log)
            time.sleep(1)


def main(verb: str, *words: str) -> None:
    if verb == "read":
        print(*Server(words[0]).connect().read())
        return
    for name in CONNECT:
        threading.Thread(target=keep_writing, args=(Path(words[0]), name)).start()
        threading.Thread(target=keep_counting_primaries, args=(Path(words[0]), name, int(words[1]))).start()


if __name__ == "__main__":
    main(*sys.argv[1:])
