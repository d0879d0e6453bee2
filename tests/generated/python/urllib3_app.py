"""The application on openapi-generator's Python client."""

import base64
import http.cookies
import sys

import openapi_client as api
from openapi_client.models import Step, StepGetStep, StepIncrStep, StepSetStep

PREFIX = "New York+/ä?#%2F&:"
KEY = PREFIX + "1"
VALUE = bytes(range(256))
YEAR_MS = 365 * 86_400_000


def problem(call, *arguments, **options):
    try:
        call(*arguments, **options)
    except api.ApiException as error:
        return error.data
    raise AssertionError("the request has succeeded")


config = api.Configuration(host=sys.argv[1])
client = api.ApiClient(config)
accounts, keys = api.AccountsApi(client), api.KeysApi(client)

login = accounts.login_with_http_info(api.Login(name="ada", password="correct horse"))
assert login.data.user.created_at > 2**40
config.access_token = http.cookies.SimpleCookie(login.headers["set-cookie"])["kvorum_session"].value
config.access_token = accounts.create_token(api.NewToken(label="python", ttl_ms=YEAR_MS)).token

start = keys.get_changes(wait_ms=0).position
version = keys.put_key(KEY, VALUE, ttl_ms=YEAR_MS, if_none_match="*").version
assert keys.get_key(KEY) == VALUE
assert 2**32 < keys.get_key_ttl(KEY).ttl_ms <= YEAR_MS
assert problem(keys.put_key, KEY, b"other", if_none_match="*").version == version
assert not keys.put_key(KEY, b'{"a": 1}', keep_ttl=True, if_match=f'"{version}"').created
assert keys.get_key(KEY) == b'{"a": 1}'
assert keys.incr_key(PREFIX + "2").value == 1

encoded = base64.b64encode(VALUE).decode()
steps = [
    StepSetStep(op="set", key=PREFIX + "3", value_base64=encoded, ttl_ms=YEAR_MS),
    StepIncrStep(op="incr", key=PREFIX + "2", by=2**40),
    StepGetStep(op="get", key=PREFIX + "3"),
]
results = keys.batch(api.Batch(steps=[Step(step) for step in steps])).results
assert (results[1].number, results[2].value_base64) == (2**40 + 1, encoded)


def command(*words):
    return keys.run_command(api.Command(command=[api.CommandCommandInner(word) for word in words])).result


assert command("ZADD", PREFIX + "4", 1_795_475_336.5, "ada") == 1
assert command("ZSCORE", PREFIX + "4", "ada") == 1_795_475_336.5
assert command("GET", "absent") is None

page = keys.scan_keys(prefix=PREFIX, limit=1)
found = [item.key for item in page.items]
while page.cursor:
    page = keys.scan_keys(prefix=PREFIX, limit=1, cursor=page.cursor)
    found += [item.key for item in page.items]
assert sorted(found) == [PREFIX + number for number in "1234"]

assert keys.prefix_delete(api.PrefixDeletion(prefix=PREFIX)).keys == 4
assert problem(keys.get_key, KEY).gone.reason == "deleted"

first = keys.get_changes(key=KEY, after=start, values=True, limit=1)
assert first.items[0].value_base64 == encoded
assert [change.cause for change in keys.get_changes(key=KEY, after=first.position).items] == ["put", "delete"]
assert keys.watch(key=KEY, after=start, duration_ms=1000).count('"cause"') == 3
