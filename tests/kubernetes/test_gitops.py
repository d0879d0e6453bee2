"""The tests of tenant.py, under `helm template | kubectl apply`."""

import pytest

from cluster import CHART, Applied
from tenant import *  # noqa: F403


@pytest.fixture(scope="module")
def release(namespace):
    return Applied(CHART, namespace)
