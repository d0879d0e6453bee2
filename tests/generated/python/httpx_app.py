"""The application on the client of openapi-python-client. It returns an error instead of raising it."""

import base64
import io
import sys

from kvorum_client import AuthenticatedClient, Client, models
from kvorum_client.api.accounts import create_token, login
from kvorum_client.api.keys import (
    batch,
    get_changes,
    get_key,
    get_key_ttl,
    incr_key,
    prefix_delete,
    put_key,
    run_command,
    scan_keys,
    watch,
)
from kvorum_client.types import File

PREFIX = "New York+/ä?#%2F&:"
KEY = PREFIX + "1"
VALUE = bytes(range(256))
YEAR_MS = 365 * 86_400_000

# This client keeps cookies.
session = Client(sys.argv[1])
assert login.sync(client=session, body=models.Login("ada", "correct horse")).user.created_at > 2**40
token = create_token.sync(client=session, body=models.NewToken("httpx", ttl_ms=YEAR_MS)).token
client = AuthenticatedClient(sys.argv[1], token)


def put(value, **options):
    return put_key.sync(KEY, client=client, body=File(io.BytesIO(value)), **options)


def command(*words):
    return run_command.sync(client=client, body=models.Command(list(words))).result


start = get_changes.sync(client=client, wait_ms=0).position
absent = models.PutKeyIfNoneMatch("*")
version = put(VALUE, ttl_ms=YEAR_MS, if_none_match=absent).version
assert get_key.sync(KEY, client=client).payload.read() == VALUE
assert 2**32 < get_key_ttl.sync(KEY, client=client).ttl_ms <= YEAR_MS
assert put(b"other", if_none_match=absent).code == "precondition-failed"
assert not put(b"next", keep_ttl=True, if_match=f'"{version}"').created
assert incr_key.sync(PREFIX + "2", client=client).value == 1

encoded = base64.b64encode(VALUE).decode()
steps = [
    models.StepSetStep(models.StepSetStepOp.SET, key=PREFIX + "3", value_base64=encoded, ttl_ms=YEAR_MS),
    models.StepIncrStep(models.StepIncrStepOp.INCR, key=PREFIX + "2", by=2**40),
    models.StepGetStep(models.StepGetStepOp.GET, key=PREFIX + "3"),
]
results = batch.sync(client=client, body=models.Batch(steps)).results
assert (results[1].number, results[2].value_base64) == (2**40 + 1, encoded)

assert command("ZADD", PREFIX + "4", 1_795_475_336.5, "ada") == 1
assert command("ZSCORE", PREFIX + "4", "ada") == 1_795_475_336.5
assert command("GET", "absent") is None

page = scan_keys.sync(client=client, prefix=PREFIX, limit=1)
found = [item.key for item in page.items]
while page.cursor:
    page = scan_keys.sync(client=client, prefix=PREFIX, limit=1, cursor=page.cursor)
    found += [item.key for item in page.items]
assert sorted(found) == [PREFIX + number for number in "1234"]

assert prefix_delete.sync(client=client, body=models.PrefixDeletion(prefix=PREFIX)).keys == 4
assert get_key.sync(KEY, client=client).gone.reason == "deleted"

first = get_changes.sync(client=client, key=KEY, after=start, values=True, limit=1)
assert first.items[0].value_base64 == encoded
rest = get_changes.sync(client=client, key=KEY, after=first.position)
assert [change.cause for change in rest.items] == ["put", "delete"]
assert watch.sync(client=client, key=KEY, after=start, duration_ms=1000).count('"cause"') == 3
