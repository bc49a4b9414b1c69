"""A pytest plugin that selects SQLAlchemy's tests, and records their results."""

import re

import pytest

from results import record

# These name other addresses than the node's.
LEFT_OUT = re.compile(r"MultiHostConnectTest|test_multiple_host")


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(items):
    items[:] = [item for item in items if not LEFT_OUT.search(item.nodeid)]


def pytest_runtest_logreport(report):
    # The suite appends the driver and the server's version to the name of a class.
    test = re.sub(r"^test/dialect/|_postgresql\+psycopg[_\d]*", "", report.nodeid)
    if report.failed:
        crash = getattr(report.longrepr, "reprcrash", None)
        record("fail", test, crash.message if crash else report.longreprtext)
    elif report.passed and report.when == "call":
        record("pass", test)


def pytest_sessionfinish(session, exitstatus):
    if exitstatus == pytest.ExitCode.TESTS_FAILED:
        session.exitstatus = pytest.ExitCode.OK  # any other exit status then means a crash
