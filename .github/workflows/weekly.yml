name: weekly

on:
  schedule:
    - cron: '41 5 * * 6'
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: weekly
  cancel-in-progress: false

jobs:
  stress:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@df4cb1c069e1874edd31b4311f1884172cec0e10 # v6.0.3
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: .ci/bench/stress
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        if: always()
        with:
          name: stress
          path: |
            _artifacts/stress
            !_artifacts/stress/phantom
          if-no-files-found: error
          retention-days: 90

  soak:
    runs-on: ubuntu-24.04
    timeout-minutes: 350
    steps:
      - uses: actions/checkout@df4cb1c069e1874edd31b4311f1884172cec0e10 # v6.0.3
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: .ci/bench/soak
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        if: always()
        with:
          name: soak
          path: |
            _artifacts/soak
            !_artifacts/soak/phantom
          if-no-files-found: error
          retention-days: 90

  leaks:
    runs-on: ubuntu-24.04
    timeout-minutes: 150
    steps:
      - uses: actions/checkout@df4cb1c069e1874edd31b4311f1884172cec0e10 # v6.0.3
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: .ci/bench/validate --strict --mode long-running
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        if: always()
        with:
          name: leaks
          path: _artifacts/validate
          if-no-files-found: error
          retention-days: 90

  size:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@df4cb1c069e1874edd31b4311f1884172cec0e10 # v6.0.3
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: .ci/bench/validate --strict --mode stress --only size,overload
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        if: always()
        with:
          name: size
          path: _artifacts/validate
          if-no-files-found: error
          retention-days: 90

  mutate:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@df4cb1c069e1874edd31b4311f1884172cec0e10 # v6.0.3
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: .ci/check/mutate
        env:
          # Different mutants every week; the summary has the seed.
          PHANTOM_SEED: ${{ github.run_number }}
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        if: always()
        with:
          name: mutate
          path: |
            _artifacts/mutate
            !_artifacts/mutate/program
          if-no-files-found: error
          retention-days: 90

  # Programs that were written for PostgreSQL, with the versions in their lock files.
  programs:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@df4cb1c069e1874edd31b4311f1884172cec0e10 # v6.0.3
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - uses: actions/setup-node@48b55a011bda9f5d6aeb4c2d9c7362e8dae4041e # v6.4.0
        with:
          node-version: 26
      - run: .ci/sql/programs
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        if: always()
        with:
          name: programs
          path: _artifacts/programs
          if-no-files-found: error
          retention-days: 90

  # The SQL gate must run migration files as their tools do.
  migrators:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@df4cb1c069e1874edd31b4311f1884172cec0e10 # v6.0.3
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - uses: actions/setup-node@48b55a011bda9f5d6aeb4c2d9c7362e8dae4041e # v6.4.0
        with:
          node-version: 26
      - run: .ci/sql/migrators
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        if: always()
        with:
          name: migrators
          path: _artifacts/migrators
          if-no-files-found: error
          retention-days: 90

  # The test suites of Django, SQLAlchemy and pgx. The first two come from Debian's source packages.
  suites:
    runs-on: ubuntu-24.04
    container:
      image: golang:1.27-bookworm
      options: --init
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@df4cb1c069e1874edd31b4311f1884172cec0e10 # v6.0.3
        with:
          persist-credentials: false
          fetch-depth: 0 # the lists of expected failures are compared with their history
      - run: GIT_CONFIG_VALUE_0=$PWD .ci/sql/suites
        env:
          # The checkout belongs to another user than the container's.
          GIT_CONFIG_COUNT: '1'
          GIT_CONFIG_KEY_0: safe.directory
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        if: always()
        with:
          name: suites
          path: _artifacts/suites
          if-no-files-found: error
          retention-days: 90

  # The adapter is a module of its own, which .ci/run does not test.
  versus:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@df4cb1c069e1874edd31b4311f1884172cec0e10 # v6.0.3
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: .ci/bench/versus
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        if: always()
        with:
          name: versus
          path: |
            _artifacts/versus
            !_artifacts/versus/bin
          if-no-files-found: error
          retention-days: 90

  pgbench:
    runs-on: ubuntu-24.04
    container:
      image: golang:1.27-bookworm
      # The script limits the servers' memory by control groups. --init reaps the processes of a stopped PostgreSQL.
      options: --init --cgroupns=host --volume /sys/fs/cgroup:/sys/fs/cgroup:rw
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@df4cb1c069e1874edd31b4311f1884172cec0e10 # v6.0.3
        with:
          persist-credentials: false
      - run: .ci/bench/pgbench
        env:
          CGROUP: /sys/fs/cgroup
          GOFLAGS: -buildvcs=false # the checkout belongs to another user than the container's
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        if: always()
        with:
          name: pgbench
          path: _artifacts/pgbench
          if-no-files-found: error
          retention-days: 90

  timezones:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@df4cb1c069e1874edd31b4311f1884172cec0e10 # v6.0.3
        with:
          persist-credentials: false
      - run: .ci/sql/timezones
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        if: always()
        with:
          name: timezones
          path: _artifacts/timezones
          if-no-files-found: error
          retention-days: 90

  answers:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@df4cb1c069e1874edd31b4311f1884172cec0e10 # v6.0.3
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: .ci/sql/answers

  # The simulator must find the faults behind past fixes again.
  undo:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@df4cb1c069e1874edd31b4311f1884172cec0e10 # v6.0.3
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: .ci/simulate --undo each --fixes "$FIXES"
        env:
          FIXES: ${{ vars.SIMULATE_FIXES || 0 }} # all
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        if: failure()
        with:
          name: undo
          path: |
            _artifacts/simulate
            !_artifacts/simulate/build
          if-no-files-found: ignore
          retention-days: 90

  # Validation over real ssh, between six network namespaces with a delay on their links.
  hosts:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@df4cb1c069e1874edd31b4311f1884172cec0e10 # v6.0.3
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: .ci/bench/hosts
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        if: always()
        with:
          name: hosts
          path: |
            _artifacts/hosts
            !_artifacts/hosts/bin
          retention-days: 90

  # Validation must name faults that are planted in the database.
  planted:
    runs-on: ubuntu-24.04
    timeout-minutes: 75
    steps:
      - uses: actions/checkout@df4cb1c069e1874edd31b4311f1884172cec0e10 # v6.0.3
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: .ci/bench/planted
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        if: always()
        with:
          name: planted
          path: |
            _artifacts/planted
            !_artifacts/planted/phantom
          retention-days: 90

  # The regression gate must find and name a planted slowdown with each supported Go, and with usual GOFLAGS.
  toolchains:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@df4cb1c069e1874edd31b4311f1884172cec0e10 # v6.0.3
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: .ci/bench/toolchains
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        if: always()
        with:
          name: toolchains
          path: _artifacts/toolchains
          if-no-files-found: error
          retention-days: 90

  upgrades:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@df4cb1c069e1874edd31b4311f1884172cec0e10 # v6.0.3
        with:
          persist-credentials: false
          fetch-depth: 0 # the releases are built from the history
      - uses: ./.github/actions/setup
      - run: .ci/compat/upgrades

  # Runs the README's commands as they stand, with an empty cache.
  readme:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@df4cb1c069e1874edd31b4311f1884172cec0e10 # v6.0.3
        with:
          persist-credentials: false
      - uses: actions/setup-go@924ae3a1cded613372ab5595356fb5720e22ba16 # v6.5.0
        with:
          go-version: '1.27.x'
          check-latest: true
          cache: false
      - run: .ci/check/postgres go test -timeout=80m -v -run "$TESTS" ./harness/internal/repocheck -readme.whole
        env:
          TESTS: ${{ vars.README_TESTS || 'TestReadme' }}

  # Runs a short form of all jobs, so that those of a release do not fail on the day.
  rehearse:
    runs-on: ubuntu-24.04
    timeout-minutes: 150
    steps:
      - uses: actions/checkout@df4cb1c069e1874edd31b4311f1884172cec0e10 # v6.0.3
        with:
          persist-credentials: false
          fetch-depth: 0
      - uses: ./.github/actions/setup
      - run: .ci/rehearse

  notify:
    needs: [stress, soak, leaks, size, mutate, programs, migrators, suites, versus, pgbench, timezones, answers, undo, hosts, planted, toolchains, upgrades, readme, rehearse]
    if: ${{ !cancelled() }}
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      actions: read
      contents: read
      issues: write
    steps:
      - uses: actions/checkout@df4cb1c069e1874edd31b4311f1884172cec0e10 # v6.0.3
        with:
          persist-credentials: false
      - run: jq -r 'to_entries[] | "\(.key)=\(.value.result)"' <<<"$JOBS" | xargs .ci/tell 'The weekly run has failed'
        env:
          GH_TOKEN: ${{ github.token }}
          JOBS: ${{ toJSON(needs) }}
