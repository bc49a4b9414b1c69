package cli

import (
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"golang.org/x/term"

	"github.com/phantomdb/phantomdb/harness/internal/base/program"
)

// A Console has the input and output of a command, for the process or for a test.
type Console struct {
	In       io.Reader
	Out, Err io.Writer
	Getenv   func(string) string
	// colour allows escape sequences on Out, and Live a progress line on Err that is overwritten in place.
	colour, Live bool
	Width        int // of that line
	GoTest       GoTest
	Program      func(dir, file string) GoTest // a test binary that runs in dir
	onFlag       func(*flag.Flag)              // is called for each flag that a help text lists; may be nil
}

// NewConsole returns a console for files. Only terminals get escape sequences, and no colours if NO_COLOR is
// set (no-color.org).
func NewConsole(in io.Reader, out, err *os.File, getenv func(string) string) *Console {
	c := &Console{In: in, Out: out, Err: err, Getenv: getenv, GoTest: ExecGo, Program: ExecProgram}
	c.allowEscapes(term.IsTerminal(int(out.Fd())), term.IsTerminal(int(err.Fd())))
	columns, _, _ := term.GetSize(int(err.Fd())) // a line that wraps could not be overwritten
	c.Width = columns
	if columns <= 0 {
		c.Width = 80
	}
	return c
}

func (c *Console) allowEscapes(isOutTerminal, isErrTerminal bool) {
	isDumb := c.Getenv("TERM") == "dumb"
	c.colour = isOutTerminal && !isDumb && c.Getenv("NO_COLOR") == ""
	c.Live = isErrTerminal && !isDumb
}

// A Paint is a colour, given by its escape sequence.
type Paint string

// The colours.
const (
	Plain  Paint = ""
	Green  Paint = "\x1b[32m"
	Red    Paint = "\x1b[31m"
	Yellow Paint = "\x1b[33m"
	Dim    Paint = "\x1b[2m"
)

// Paint returns s in a colour if the console supports that.
func (c *Console) Paint(p Paint, s string) string {
	if !c.colour || p == Plain {
		return s
	}
	return string(p) + s + "\x1b[0m"
}

// Remark prints a message on standard error, as one line with the prefix "program command: ".
func (c *Console) Remark(command, format string, args ...any) {
	fmt.Fprintf(c.Err, "%s %s: %s\n", program.Name(), command, fmt.Sprintf(format, args...))
}

// Complain prints err on standard error. Each of its lines gets the prefix "program command: ".
func Complain(c *Console, command string, err error) {
	for line := range strings.SplitSeq(err.Error(), "\n") {
		c.Remark(command, "%s", line)
	}
}

// StopOnHangup makes a closed terminal end a command as an interrupt does, so that it can stop the servers that it has started. It
// returns cmd. Under nohup, SIGHUP stays ignored.
func StopOnHangup(cmd *Command) *Command {
	run := cmd.Run
	cmd.Run = func(ctx context.Context, c *Console, self *Command, args []string) int {
		if !signal.Ignored(syscall.SIGHUP) {
			var stop context.CancelFunc
			ctx, stop = signal.NotifyContext(ctx, syscall.SIGHUP)
			defer stop()
		}
		// A hangup also ends the reader of a pipe, such as tee. Unless SIGPIPE is caught, the next output would kill the process.
		brokenPipes := make(chan os.Signal, 1)
		signal.Notify(brokenPipes, syscall.SIGPIPE)
		defer signal.Stop(brokenPipes)
		return run(ctx, c, self, args)
	}
	return cmd
}
