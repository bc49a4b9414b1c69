name: pull

on:
  pull_request:

permissions:
  contents: read

concurrency:
  group: pull-${{ github.ref }}
  cancel-in-progress: true

jobs:
  # Fails if a benchmark has a confirmed regression, or was removed.
  gate:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@df4cb1c069e1874edd31b4311f1884172cec0e10 # v6.0.3
        with:
          persist-credentials: false
          # The merge base is somewhere in the history.
          fetch-depth: 0
      - uses: actions/setup-go@924ae3a1cded613372ab5595356fb5720e22ba16 # v6.5.0
        with:
          go-version: '1.26.x'
          check-latest: true
      - run: .ci/pull "origin/$BASE"
        env:
          BASE: ${{ github.base_ref }}
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        if: always()
        with:
          name: benchmarks
          path: |
            _artifacts/pull/*.txt
            _artifacts/pull/*.json
            _artifacts/pull/*.md
          if-no-files-found: error
