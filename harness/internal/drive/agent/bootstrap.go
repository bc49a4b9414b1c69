package agent

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/drive/hostbinary"
)

// bootstrap runs on a remote host. Each step waits for the controller, because head may read more than it needs. The text is one line
// without single quotes, backslashes and exclamation marks, so that every login shell passes it on.
const bootstrap = `say() { echo "` + mark + `$1"; }; ` +
	// 1. Name the platform.
	`say "$(uname -sm)"; read -r parent && read -r loader || exit; ` +
	// 2. Create the directory, and try a program in it.
	`parent=${parent:-${PHANTOM_DIR:-${TMPDIR:-/var/tmp}}}; d=$(mktemp -d "$parent/phantom-agent.XXXXXX") || exit; ` +
	`clean() { rm -rf "$d"; }; trap clean EXIT; trap exit HUP INT TERM PIPE; ` +
	`echo exit >"$d/phantom" && chmod 700 "$d/phantom" || exit; ` +
	`"$d/phantom" 2>/dev/null || { echo "programs cannot run in $parent, which may be mounted noexec: name another directory, as in HOST:/data" >&2; exit 1; }; ` +
	// 3. Say which binary it can take.
	`unpack=cat; command -v gzip >/dev/null && unpack="gzip -d"; say "$unpack"; ` +
	`say "$([ -e "$loader" ] && echo found)"; say "$(getconf GNU_LIBC_VERSION 2>/dev/null)"; ` +
	// 4. Receive the binary, and run the agent.
	`read -r sent size || exit; say; head -c "$sent" | $unpack >"$d/phantom" && [ $(wc -c <"$d/phantom") = "$size" ] || exit; say; ` +
	`PHANTOM_DIR="$d" "$d/phantom" agent`

// mark begins the bootstrap's lines, because the files of a login shell may print others.
const mark = "phantom-bootstrap:"

// errEnded says that the launcher has ended. Its standard error has the cause.
var errEnded = errors.New("the connection has ended")

// install is the controller's side of the bootstrap, after that has named its platform.
func (h *Host) install(ctx context.Context, binaries *hostbinary.Finder, uname string) error {
	var unpack, loader, libc string
	if err := h.exchange(strings.NewReader(h.Parent+"\n"+hostbinary.OwnLoader()+"\n"), &unpack, &loader, &libc); err != nil {
		return err
	}
	binary, err := binaries.Find(ctx, hostbinary.System{Platform: hostbinary.PlatformOf(uname), HasLoader: loader != "", Libc: libc})
	if err != nil {
		return err
	}
	content, sentBytes, err := binary.Open(unpack != "cat")
	if err != nil {
		return err
	}
	if err := h.exchange(strings.NewReader(fmt.Sprintln(sentBytes, binary.PlainBytes)), new(string)); err != nil {
		return err
	}
	return h.exchange(content, new(string))
}

// exchange sends a message to the bootstrap, and reads its answers.
func (h *Host) exchange(message io.Reader, answers ...*string) (err error) {
	if _, err := io.Copy(h.in, message); err != nil {
		return errEnded
	}
	for _, answer := range answers {
		if *answer, err = awaitMark(h.reader); err != nil {
			return err
		}
	}
	return nil
}

// awaitMark returns what follows the mark in the first line that has it.
func awaitMark(out *bufio.Reader) (string, error) {
	for {
		line, err := out.ReadString('\n')
		if _, rest, ok := strings.Cut(line, mark); ok {
			return strings.TrimSpace(rest), nil
		}
		if err != nil {
			return "", errEnded
		}
	}
}
