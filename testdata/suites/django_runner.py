"""Runs Django's tests that use the database, and records their results."""

import unittest
from unittest import mock

from django.apps import apps
from django.db import DatabaseError, connections, transaction
from django.db.backends.base.schema import BaseDatabaseSchemaEditor
from django.test import LiveServerTestCase
from django.test.runner import DiscoverRunner

from results import record

# This module has tables with the collation of a language. Only the tests of those tables should fail.
PARTLY_CREATED = "inspectdb"


class Result(unittest.TextTestResult):
    def addSuccess(self, test):
        super().addSuccess(test)
        record("pass", test.id())

    def addError(self, test, err):
        super().addError(test, err)
        record("fail", test.id(), repr(err[1]))

    addFailure = addError

    def addSubTest(self, test, subtest, err):
        super().addSubTest(test, subtest, err)
        if err:
            record("fail", test.id(), repr(err[1]))

    def addUnexpectedSuccess(self, test):
        super().addUnexpectedSuccess(test)
        record("fail", test.id(), "Django expects this test to fail")


class Runner(DiscoverRunner):
    def build_suite(self, *args, **kwargs):
        tests = [
            test
            for test in super().build_suite(*args, **kwargs)
            # The loader's own tests report the modules that it could not import.
            if getattr(test, "databases", None) or test.id().startswith("unittest.loader.")
            if not isinstance(test, LiveServerTestCase)  # they connect to a web server
        ]
        serialize = any(getattr(test, "serialized_rollback", False) for test in tests)
        for connection in connections.all():
            connection.settings_dict["TEST"]["SERIALIZE"] = serialize  # it reads all tables, also missing ones
        return self.test_suite(tests)

    def setup_databases(self, **kwargs):
        if not apps.is_installed(PARTLY_CREATED):
            return super().setup_databases(**kwargs)
        execute = BaseDatabaseSchemaEditor.execute

        def execute_or_skip(editor, sql, params=()):
            try:
                with transaction.atomic(editor.connection.alias):
                    execute(editor, sql, params)
            except DatabaseError as error:
                print(f"skipped in the setup: {sql}: {error}")

        with mock.patch.object(BaseDatabaseSchemaEditor, "execute", execute_or_skip):
            return super().setup_databases(**kwargs)

    def get_resultclass(self):
        return Result

    def suite_result(self, suite, result, **kwargs):
        return 0  # any other exit status then means a crash
