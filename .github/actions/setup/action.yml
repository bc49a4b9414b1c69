name: setup
description: Installs Go, and restores the modules, the build cache and the tools of .ci.

inputs:
  go-version:
    description: The version of Go.
    default: '1.27.x'

outputs:
  unsaved-key:
    description: The key of today's cache, unless that exists.
    value: ${{ steps.restore.outputs.cache-hit != 'true' && steps.cache.outputs.key || '' }}

runs:
  using: composite
  steps:
    - uses: actions/setup-go@924ae3a1cded613372ab5595356fb5720e22ba16 # v6.5.0
      with:
        go-version: ${{ inputs.go-version }}
        check-latest: true
        cache: ${{ runner.os != 'Linux' }}
    - id: cache
      shell: bash
      run: |
        prefix=go-$RUNNER_OS-$(go env GOHOSTARCH)-$(go env GOVERSION)-
        printf 'prefix=%s\nkey=%s\n' "$prefix" "$prefix$(date -u +%F)" >>"$GITHUB_OUTPUT"
    # The cache of setup-go would have the contents of the job that ends first, for as long as go.sum stays.
    - id: restore
      if: ${{ runner.os == 'Linux' }}
      uses: actions/cache/restore@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
      with:
        path: |
          ~/go/pkg/mod
          ~/.cache/go-build
          ~/.cache/phantomdb-ci
        key: ${{ steps.cache.outputs.key }}
        restore-keys: ${{ steps.cache.outputs.prefix }}
