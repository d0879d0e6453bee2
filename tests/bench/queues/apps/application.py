"""What the Python applications share: their environment, their records and the loop of a producer."""

import itertools
import os
import time

# An application gets either one URL or the addresses of sentinels.
URL = os.getenv("STORE_URL")
SENTINELS = [(host, int(port)) for host, port in (word.split(":") for word in os.getenv("SENTINELS", "").split())]


def record(event, number, detail=""):
    with open(os.environ["RECORDS"], "a") as file:
        file.write(f"{event} {number} {time.monotonic()} {' '.join(detail.split())}\n")


def produce(add):
    """Adds jobs as a web application does: an error fails one request, and nothing repeats it."""
    for number in range(int(os.environ["BACKLOG"])) if "BACKLOG" in os.environ else itertools.count():
        try:
            add(number)
        except Exception as error:
            record("failed", number, f"{type(error).__name__}: {error}")
        else:
            record("added", number)
        time.sleep(float(os.environ["INTERVAL_S"]))
