name: ci

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  # A group has at most one pending run: a pull request tests its newest commit, and main every commit.
  group: ci-${{ github.event_name == 'pull_request' && github.ref || github.sha }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

# Time limits are for two cores and an empty cache.
jobs:
  all:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@df4cb1c069e1874edd31b4311f1884172cec0e10 # v6.0.3
        with:
          persist-credentials: false
          fetch-depth: 0 # .ci/run compares with the releases
      - id: setup
        uses: ./.github/actions/setup
      - run: .ci/run
      # Once a day, and also after a failure, or the next run would start as cold. Only the job that builds the most saves the cache: a
      # repository keeps 10 GB.
      - if: ${{ always() && github.event_name == 'push' && steps.setup.outputs.unsaved-key != '' }}
        uses: actions/cache/save@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
        with:
          path: |
            ~/go/pkg/mod
            ~/.cache/go-build
            ~/.cache/phantomdb-ci
          key: ${{ steps.setup.outputs.unsaved-key }}

  races:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@df4cb1c069e1874edd31b4311f1884172cec0e10 # v6.0.3
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: .ci/check/races

  install:
    runs-on: ubuntu-24.04
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@df4cb1c069e1874edd31b4311f1884172cec0e10 # v6.0.3
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: .ci/check/install --suites

  fuzz:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@df4cb1c069e1874edd31b4311f1884172cec0e10 # v6.0.3
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: .ci/check/fuzz

  page:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@df4cb1c069e1874edd31b4311f1884172cec0e10 # v6.0.3
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: .ci/check/page

  # Users have the current Go, not that of go.mod.
  stable:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@df4cb1c069e1874edd31b4311f1884172cec0e10 # v6.0.3
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
        with:
          go-version: stable
      - run: .ci/check/postgres go test -timeout=40m -run . "$PACKAGES"
        env:
          PACKAGES: ${{ vars.TEST_PACKAGES || './...' }}

  arm64:
    runs-on: ubuntu-24.04-arm
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@df4cb1c069e1874edd31b4311f1884172cec0e10 # v6.0.3
        with:
          persist-credentials: false
          fetch-depth: 0 # for the upgrade from the latest release
      - uses: ./.github/actions/setup
      - run: .ci/check/arm64 --all
      # -run includes the tests of .ci/slow.
      - run: |
          PHANTOM_RELEASED=$(.ci/compat/released)
          export PHANTOM_RELEASED
          .ci/check/postgres go test -timeout=40m -run . "$PACKAGES"
        env:
          PACKAGES: ${{ vars.TEST_PACKAGES || './...' }}

  elsewhere:
    strategy:
      fail-fast: false
      matrix:
        os: [macos-15, windows-2025]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@df4cb1c069e1874edd31b4311f1884172cec0e10 # v6.0.3
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      # -short: this job checks portability. The job stable runs the full tests. -run includes those of .ci/slow.
      - run: go test -short -run . ./...
