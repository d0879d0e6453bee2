"""Celery with its default settings. As a program, this file is the producer."""

import celery

from application import SENTINELS, URL, produce, record

app = celery.Celery(
    broker=URL or ";".join(f"sentinel://{host}:{port}" for host, port in SENTINELS),
    broker_transport_options={} if URL else {"master_name": "mymaster"},
)


@app.task(name="job")
def run_job(number):
    record("ran", number)


if __name__ == "__main__":
    produce(run_job.delay)
