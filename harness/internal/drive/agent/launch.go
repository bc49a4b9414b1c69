package agent

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
)

// sshOptions override the user's configuration.
var sshOptions = []string{
	// The launcher does not own the terminal, so it cannot ask for a password.
	"-oBatchMode=yes", "-oConnectTimeout=10",
	// No agent pings during a build or the copy.
	"-oServerAliveInterval=20",
	// As scp does, switch off what is meant for interactive logins. A master would outlive its command for the sake of other sessions.
	"-T", "-x", "-a", "-oRemoteCommand=none", "-oPermitLocalCommand=no", "-oClearAllForwardings=yes", "-oControlMaster=no",
}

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
	variable, program, args := "PHANTOM_SSH", "ssh", slices.Concat(sshOptions, []string{"--", s.Name, "sh -c '" + bootstrap + "'"})
	if strings.HasPrefix(s.Name, podPrefix) {
		variable, program, args = "PHANTOM_KUBECTL", "kubectl", []string{"exec", "-i", s.Name, "--", "sh", "-c", bootstrap}
	}
	words, err := textfmt.SplitWords(cmp.Or(os.Getenv(variable), program))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", variable, err)
	}
	return exec.Command(words[0], append(words[1:], args...)...), nil
}

// launch starts the local agent, or the program that leads to a remote host.
func launch(s Spec) (_ *Host, err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("%s: %w", s.Name, err)
		}
	}()
	launcher, err := s.launchCommand()
	if err != nil {
		return nil, err
	}
	in, err := launcher.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, childsOut, err := os.Pipe() // Wait would close that of StdoutPipe before it is read
	if err != nil {
		return nil, err
	}
	defer childsOut.Close()
	h := newHost(s, in, out, new(cli.Buffer), func() { _ = launcher.Process.Kill() })
	launcher.Stdout, launcher.Stderr = childsOut, h.stderr
	launcher.WaitDelay = time.Second
	// An interrupt at the terminal is for the controller, which still needs its agents to end the run.
	launcher.SysProcAttr = ownProcessGroup()
	if err := launcher.Start(); err != nil {
		return nil, errors.Join(err, out.Close())
	}
	go func() {
		_ = launcher.Wait() // its standard error says more than its status
		close(h.ended)
	}()
	return h, nil
}
