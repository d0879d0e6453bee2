"""RQ with its default settings. As a program, this file is the producer."""

import redis
import rq

from application import URL, produce, record


def run_job(number):
    record("ran", number)


if __name__ == "__main__":
    queue = rq.Queue(connection=redis.Redis.from_url(URL))
    produce(lambda number: queue.enqueue("rq_app.run_job", number))
