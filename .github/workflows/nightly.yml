name: nightly

on:
  schedule:
    - cron: '17 3 * * *'
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: nightly
  cancel-in-progress: false

jobs:
  measure:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    outputs:
      undecided: ${{ steps.nightly.outputs.undecided }}
    steps:
      - uses: actions/checkout@df4cb1c069e1874edd31b4311f1884172cec0e10 # v6.0.3
        with:
          persist-credentials: false
          fetch-depth: 0 # .ci/bench/nightly compares with the latest release, and bisects
      - uses: ./.github/actions/setup
      - id: nightly
        run: .ci/bench/nightly
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        # The artifacts matter most when a baseline was missed.
        if: always()
        with:
          name: nightly
          path: |
            _artifacts/nightly
            !_artifacts/nightly/phantom
          if-no-files-found: error
          retention-days: 90

  validate:
    runs-on: ubuntu-24.04
    timeout-minutes: 90 # a standard validation takes up to 25, after a build without a cache
    outputs:
      undecided: ${{ steps.validate.outputs.undecided }}
    steps:
      - uses: actions/checkout@df4cb1c069e1874edd31b4311f1884172cec0e10 # v6.0.3
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - id: validate
        run: .ci/bench/validate
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        if: always()
        with:
          name: validate
          path: _artifacts/validate
          if-no-files-found: error
          retention-days: 90

  faults:
    runs-on: ubuntu-24.04
    timeout-minutes: 350
    steps:
      - uses: actions/checkout@df4cb1c069e1874edd31b4311f1884172cec0e10 # v6.0.3
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: .ci/check/faults
        env:
          # Different faults every night; the log has the seeds.
          PHANTOM_SEED: ${{ github.run_number }}
      - run: .ci/check/shortcuts
        if: always()
        env:
          PHANTOM_MODE: standard
          PHANTOM_SEED: ${{ github.run_number }}
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        if: always()
        with:
          name: faults
          path: _artifacts/faults
          if-no-files-found: error
          retention-days: 90

  quick:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@df4cb1c069e1874edd31b4311f1884172cec0e10 # v6.0.3
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: .ci/bench/quick
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        if: always()
        with:
          name: quick
          path: _artifacts/quick
          if-no-files-found: error
          retention-days: 90

  # Other seeds every night.
  simulate:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@df4cb1c069e1874edd31b4311f1884172cec0e10 # v6.0.3
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: .ci/simulate --saved "$SAVED" --seed "$((GITHUB_RUN_NUMBER * 10000))" --seeds "$SEEDS"
        env:
          SAVED: ${{ vars.SIMULATE_SAVED || 20 }}
          SEEDS: ${{ vars.SIMULATE_SEEDS || 10000 }}
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        if: failure()
        with:
          name: simulate
          path: |
            _artifacts/simulate
            !_artifacts/simulate/build
          if-no-files-found: ignore
          retention-days: 90

  # A change only runs the steps whose inputs it touches.
  gate:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@df4cb1c069e1874edd31b4311f1884172cec0e10 # v6.0.3
        with:
          persist-credentials: false
          fetch-depth: 0 # .ci/run compares with the releases
      - uses: ./.github/actions/setup
      # The budgets of CPU time hold for two CPUs.
      - run: taskset -c "$CPUS" .ci/run --all
        env:
          CPUS: ${{ vars.GATE_CPUS || '0,1' }}
      # The full form of each test that has a short one.
      - run: .ci/check/postgres go test -count=1 -timeout=60m -run . "$PACKAGES"
        if: ${{ !cancelled() }}
        env:
          PACKAGES: ${{ vars.TEST_PACKAGES || './...' }}
      # The gate only runs a sample with the race detector.
      - run: .ci/check/races
        if: ${{ !cancelled() && vars.NIGHTLY_RACES != 'false' }}

  # This job has write access to the repository, so it runs as little as possible.
  record:
    needs: [measure, validate]
    # Runs that missed a baseline are recorded too; manual runs on other branches are not.
    if: ${{ !cancelled() && (github.event_name == 'schedule' || github.ref == 'refs/heads/main') }}
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      actions: read
      contents: write
      issues: write
    outputs:
      reported: ${{ steps.record.outputs.reported }}
    steps:
      - uses: actions/checkout@df4cb1c069e1874edd31b4311f1884172cec0e10 # v6.0.3
      - uses: ./.github/actions/setup
      - id: record
        run: |
          . .ci/lib.sh
          fetch_artifact nightly
          fetch_artifact validate
          git config user.name 'github-actions[bot]'
          git config user.email '41898282+github-actions[bot]@users.noreply.github.com'
          .ci/bench/record
        env:
          GH_TOKEN: ${{ github.token }}
          PHANTOM_PUSH: origin
          PHANTOM_ISSUE: '1'
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        if: always()
        with:
          name: trend
          path: _artifacts/record/trend.*
          if-no-files-found: error
          retention-days: 90
      - uses: actions/upload-pages-artifact@fc324d3547104276b827a68afc52ff2a11cc49c9 # v5.0.0
        if: ${{ !cancelled() && vars.PAGES == 'true' }}
        with:
          path: _artifacts/record/site

  notify:
    needs: [measure, validate, faults, quick, simulate, gate, record]
    if: ${{ !cancelled() && needs.record.result != 'skipped' }}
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
      - run: .ci/tell 'The nightly run has failed' "nightly=$MEASURE" "validate=$VALIDATE" "faults=$FAULTS" "quick=$QUICK" "simulate=$SIMULATE" "gate=$GATE" "record=$RECORD"
        env:
          GH_TOKEN: ${{ github.token }}
          MEASURE: ${{ needs.measure.result == 'success' && needs.measure.outputs.undecided && 'undecided' || needs.measure.result }}
          VALIDATE: ${{ needs.validate.result == 'success' && needs.validate.outputs.undecided && 'undecided' || needs.validate.result }}
          FAULTS: ${{ needs.faults.result }}
          QUICK: ${{ needs.quick.result }}
          SIMULATE: ${{ needs.simulate.result }}
          GATE: ${{ needs.gate.result }}
          # A regression in the trend has an issue of its own.
          RECORD: ${{ needs.record.outputs.reported && 'success' || needs.record.result }}

  # The last report and the trend as a website: for repositories whose Pages are built by Actions,
  # and whose variable PAGES is true.
  pages:
    needs: record
    if: ${{ !cancelled() && needs.record.result != 'skipped' && vars.PAGES == 'true' }}
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      id-token: write
      pages: write
    environment:
      name: github-pages
      url: ${{ steps.deploy.outputs.page_url }}
    steps:
      - id: deploy
        uses: actions/deploy-pages@cd2ce8fcbc39b97be8ca5fce6e763baed58fa128 # v5.0.0

  # GitHub silently disables the schedules of a public repository after 60 days without activity. Enabling a workflow
  # again restarts that period.
  schedules:
    if: ${{ github.event_name == 'schedule' }}
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    permissions:
      actions: write
    steps:
      - run: |
          gh workflow enable nightly.yml
          gh workflow enable weekly.yml
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
