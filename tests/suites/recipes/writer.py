"""usage: writer.py postgres|mariadb|redis HOSTS FIRST STOP-FILE

Writes numbers from FIRST on until STOP-FILE exists, and prints each acknowledged one with the time. Unlike `client`, it
keeps its connection, and waits for a commit for as long as the server is there.
"""

import socket
import sys
import time
from collections.abc import Callable
from pathlib import Path

import psycopg2
import pymysql
import redis

PASSWORD = "change-me"
WRITES_MAX = 100_000
SILENCE_MS = 2000

# Returns whether the write was acknowledged.
Write = Callable[[int], bool]


def to_postgres(hosts: str) -> Write:
    connection = psycopg2.connect(
        f"host={hosts} port=5440 user=postgres password={PASSWORD} target_session_attrs=primary "
        f"connect_timeout=2 keepalives_idle=1 keepalives_interval=1 tcp_user_timeout={SILENCE_MS}"
    )
    connection.autocommit = True

    def write(number: int) -> bool:
        connection.cursor().execute(f"INSERT INTO orders VALUES ({number})")
        return True

    return write


def to_mariadb(host: str) -> Write:
    stream = socket.create_connection((host, 3306), timeout=2)
    stream.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    for option, value in (socket.TCP_KEEPIDLE, 1), (socket.TCP_KEEPINTVL, 1), (socket.TCP_USER_TIMEOUT, SILENCE_MS):
        stream.setsockopt(socket.IPPROTO_TCP, option, value)
    connection = pymysql.Connection(user="shop", password=PASSWORD, autocommit=True, defer_connect=True)
    connection.connect(stream)
    return lambda number: connection.cursor().execute(f"INSERT INTO shop.orders VALUES ({number})") == 1


def to_redis(host: str) -> Write:
    server = redis.Redis(host, password=PASSWORD, socket_timeout=3)
    return lambda number: server.pipeline(transaction=False).sadd("orders", number).wait(1, 1000).execute() == [1, 1]


def main(kind: str, hosts: str, first: str, stop: str) -> None:
    connect = {"postgres": to_postgres, "mariadb": to_mariadb, "redis": to_redis}[kind]
    write = None
    for number in range(int(first), int(first) + WRITES_MAX):
        if Path(stop).exists():
            return
        try:
            write = write or connect(hosts)
            if write(number):
                print(number, time.monotonic(), flush=True)
        except (OSError, psycopg2.Error, pymysql.Error, redis.RedisError):
            write = None
        time.sleep(0.2)


if __name__ == "__main__":
    main(*sys.argv[1:])
