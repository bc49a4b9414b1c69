package agent

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
)

// bootstrap runs on a remote host. It names the system, reads the size of the binary, the directory and the binary, and runs the agent.
// Each step waits for the controller, because head may read more than it needs. The text is one line without single quotes and
// backslashes, so that every login shell passes it on.
const bootstrap = `echo "` + systemMark + `$(uname -sm)"; read -r size && read -r parent || exit; ` +
	`d=$(mktemp -d "${parent:-${PHANTOM_DIR:-${TMPDIR:-/var/tmp}}}/phantom-agent.XXXXXX") || exit; ` +
	`clean() { rm -rf "$d"; }; trap clean EXIT; trap exit HUP INT TERM PIPE; echo ` + readyMark + `; ` +
	`head -c "$size" >"$d/phantom" && [ $(wc -c <"$d/phantom") = "$size" ] && chmod 700 "$d/phantom" || exit; echo ` + readyMark + `; ` +
	`PHANTOM_DIR="$d" "$d/phantom" agent`

// The bootstrap's lines have marks, because the files of a login shell may print others.
const systemMark, readyMark = "phantom-system ", "phantom-ready"

// launchCommand returns the command whose standard input and output lead to the host.
func (s Spec) launchCommand() (*exec.Cmd, error) {
	if s.IsLocal() {
		self, err := os.Executable()
		cmd := exec.Command(self, "agent")
		if cmd.Env = append(os.Environ(), s.Env...); s.Parent != "" {
			cmd.Env = append(cmd.Env, "PHANTOM_DIR="+s.Parent)
		}
		return cmd, err
	}
	// The launcher does not own the terminal, so it cannot ask for a password.
	variable, program, args := "PHANTOM_SSH", "ssh", []string{"-T", "-o", "BatchMode=yes", "-o", "ConnectTimeout=10", "--", s.Name, "sh -c '" + bootstrap + "'"}
	if strings.HasPrefix(s.Name, podPrefix) {
		variable, program, args = "PHANTOM_KUBECTL", "kubectl", []string{"exec", "-i", s.Name, "--", "sh", "-c", bootstrap}
	}
	words, err := textfmt.SplitWords(cmp.Or(os.Getenv(variable), program))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", variable, err)
	}
	return exec.Command(words[0], append(words[1:], args...)...), nil
}

// errEnded says that the launcher has ended. Its standard error has the cause.
var errEnded = errors.New("the connection has ended")

// copyBinary is the controller's side of the bootstrap, after that has named its system.
func copyBinary(in io.Writer, out *bufio.Reader, system, dir string) error {
	if own := runtime.GOOS + "/" + runtime.GOARCH; platformOf(system) != own {
		return fmt.Errorf("it is %s, and this binary is for %s: run the command on a machine like the host", system, own)
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	binary, err := os.ReadFile(self)
	if err != nil {
		return err
	}
	for _, message := range [][]byte{fmt.Appendf(nil, "%d\n%s\n", len(binary), dir), binary} {
		if _, err := in.Write(message); err != nil {
			return errEnded
		}
		if _, err := awaitMark(out, readyMark); err != nil {
			return err
		}
	}
	return nil
}

// awaitMark returns what follows a mark in the first line that has it.
func awaitMark(out *bufio.Reader, mark string) (string, error) {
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

// platformOf converts the output of uname -sm to Go's names.
func platformOf(system string) string {
	return strings.NewReplacer(" ", "/", "x86_64", "amd64", "aarch64", "arm64").Replace(strings.ToLower(system))
}
