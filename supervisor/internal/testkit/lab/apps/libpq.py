# SPDX-License-Identifier: Apache-2.0
"""Makes the calls of libpq for bridge.go, which describes the requests and the answers."""

import os
import sys
import threading
import time

import psycopg2
from psycopg2.extensions import connection

THINK_SECONDS: float = int(sys.argv[1]) / 1000

connections: dict[str, connection] = {}
output_lock = threading.Lock()


def answer(number: str, status: str, text: object) -> None:
    with output_lock:
        print(number, status, " ".join(str(text).split()), sep="\t", flush=True)


def execute(conn: connection, statements: list[str]) -> object:
    """Runs the statements, and returns the value that the last one selects."""
    with conn.cursor() as cursor:
        for statement in statements:
            if statement == "think":
                time.sleep(THINK_SECONDS)
            else:
                cursor.execute(statement)
        return cursor.fetchall()[0][0]


def serve(number: str, request: str, *arguments: str) -> None:
    status_of_error = "failed"
    try:
        if request == "connect":
            connections[number] = psycopg2.connect(arguments[0])
            answer(number, "ok", "")
        elif request == "transact":
            value = execute(connections[number], list(arguments))
            status_of_error = "unknown"
            connections[number].commit()
            answer(number, "ok", value)
        elif number in connections:
            connections.pop(number).close()
    except psycopg2.Error as error:
        answer(number, status_of_error, error)


def main() -> None:
    print("ready", flush=True)
    for line in sys.stdin:
        threading.Thread(target=serve, args=line.rstrip("\n").split("\t")).start()
    os._exit(0)  # threads may wait for ever


if __name__ == "__main__":
    main()
