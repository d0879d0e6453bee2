"""The tests of tenant.py, under Helm."""

import pytest

from tenant import *  # noqa: F403

pytestmark = pytest.mark.short
