# Linters are enabled one by one, so that a new release does not add unreviewed
# ones. Each has found real bugs here.
version: "2"

run:
  timeout: 10m
  tests: true

linters:
  default: none
  enable:
    # Wrong code: two checks that go vet lacks. The others run as go vet.
    - govet
    # Wrong or pointless code beyond vet; the largest and calmest of the sets.
    - staticcheck
    # A value that is computed and thrown away is often an error forgotten.
    - ineffassign
    # Dead code.
    - unused
    # A conversion that does nothing hides the one that truncates.
    - unconvert
    # Errors are wrapped with %w, so comparing or asserting them directly is a
    # bug that shows only when another layer wraps them.
    - errorlint
    # An error that does not matter is discarded explicitly: _ = f().
    - errcheck
    # t.TempDir, t.Context and t.Setenv clean up after themselves.
    - usetesting
    # Names and comments of exported identifiers; the rules are chosen below.
    - revive
    # Packages that something better has replaced; the list is below.
    - depguard
    # Calls that behave differently from build to build; the list is below.
    - forbidigo
    # An exception names its linter and its reason.
    - nolintlint

  settings:
    errcheck:
      exclude-functions:
        # What fails here fails again in the next read or write.
        - (net.Conn).SetDeadline
        - (net.Conn).SetReadDeadline
        - (net.Conn).SetWriteDeadline
        - (*net.TCPConn).SetLinger
        # They print to a terminal or a buffer.
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
    govet:
      disable-all: true
      # nilness needs the whole program's types and finds what tests miss.
      enable:
        - nilness
        - unusedwrite
    staticcheck:
      checks:
        - all
        # Package comments are checked, with more to them, by the layers test.
        - -ST1000
        # The Host's fields are often clearer spelled out than promoted.
        - -QF1008
        # De Morgan is a matter of which form reads aloud.
        - -QF1001
    revive:
      rules:
        - name: context-as-argument
        - name: context-keys-type
        - name: error-naming
        - name: error-return
        - name: error-strings
        - name: errorf
        - name: exported
        - name: increment-decrement
        - name: range
        - name: receiver-naming
        - name: redefines-builtin-id
        - name: time-naming
        - name: unexported-return
        - name: var-declaration
    depguard:
      rules:
        main:
          deny:
            - pkg: log$
              desc: use log/slog, handed in through Options
            - pkg: math/rand$
              desc: use math/rand/v2 with a source handed in
            - pkg: github.com/pkg/errors
              desc: use fmt.Errorf with %w
            - pkg: github.com/cockroachdb/errors
              desc: use fmt.Errorf with %w
            - pkg: io/ioutil
              desc: use io and os
    forbidigo:
      analyze-types: true
      forbid:
        - pattern: ^protoreflect\.Message\.Range$
          msg: its order depends on a hash of the binary; use syntaxtree.Children
    nolintlint:
      require-explanation: true
      require-specific: true

  exclusions:
    # An unused exclusion is one whose reason has gone.
    warn-unused: true
    rules:
      # A file that was only read, or was synced before, loses no data if Close
      # fails. Code review must check the calls on which durability depends.
      - text: Error return value of `.*Close` is not checked
        linters: [errcheck]
      # Backups and log entries have their blocks in S2, so another codec needs a storage format.
      - path: txn/mvcc/block(_test)?\.go
        text: "SA1019: .*s2\\.Encode"
        linters: [staticcheck]
      # A test that wants an error checks it; the rest it may drop in a defer.
      - path: _test\.go
        linters: [errcheck]

formatters:
  enable:
    - gofmt

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
