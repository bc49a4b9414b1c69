name: probe

# Run it manually, or as the last job of a deployment in this repository:
#
#   probe:
#     needs: deploy
#     uses: ./.github/workflows/probe.yml
#     with:
#       nodes: postgres://probe@db1.example.com/?sslmode=verify-full
#     secrets: inherit
on:
  workflow_dispatch:
    inputs:
      nodes:
        description: comma-separated addresses of the nodes
        required: true
        type: string
      for:
        description: how long to probe
        default: 10m
        type: string
      rate:
        description: operations a second, over all nodes
        default: '2'
        type: string
      runner:
        description: label of a runner that reaches the nodes
        default: ubuntu-24.04
        type: string
  workflow_call:
    inputs:
      nodes:
        required: true
        type: string
      for:
        default: 10m
        type: string
      rate:
        default: '2'
        type: string
      runner:
        default: ubuntu-24.04
        type: string
    secrets:
      PROBE_PASSWORD:
      PROBE_CA:

permissions:
  contents: read

concurrency:
  # One group per run: in a shared group a third run would cancel a pending second one.
  group: probe-${{ github.run_id }}
  cancel-in-progress: false

jobs:
  probe:
    runs-on: ${{ inputs.runner }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@df4cb1c069e1874edd31b4311f1884172cec0e10 # v6.0.3
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: .ci/probe
        env:
          PHANTOMDB_NODES: ${{ inputs.nodes }}
          PHANTOMDB_FOR: ${{ inputs.for }}
          PHANTOMDB_RATE: ${{ inputs.rate }}
          PGPASSWORD: ${{ secrets.PROBE_PASSWORD }}
          PROBE_CA: ${{ secrets.PROBE_CA }}
