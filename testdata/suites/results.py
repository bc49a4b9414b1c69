"""Writes the results of tests to the file $RESULTS, in the format that .ci/tools/suites reads."""

import os


def record(outcome, test, message=""):
    with open(os.environ["RESULTS"], "a", encoding="utf-8", errors="replace") as file:
        print(outcome, test, " ".join(message.split())[:300], sep="\t", file=file)
