package gorunner

import (
	"regexp"
	"slices"
	"strings"
)

const (
	// maxFrames bounds a stack, and maxMessageLines a message.
	maxFrames, maxMessageLines = 8, 4
	// hangPrefix begins the reason of a run that has timed out.
	hangPrefix = "no result after "
	// UnknownFlag begins the failure of a binary that lacks a flag.
	UnknownFlag = "flag provided but not defined"
)

var (
	crashLine = regexp.MustCompile(`(?m)(?:^|\t)((?:panic|fatal error): .*)$`)
	hangLine  = regexp.MustCompile(`(?m)^FAIL\t\S+\t(` + hangPrefix + `.*)$`)
	// goroutineDump matches the state and the frames of a goroutine, and frameLines the function and place of a frame.
	goroutineDump = regexp.MustCompile(`(?m)^goroutine \d+ .*\[(.*)\]:\r?\n((?:.+\n)*)`)
	frameLines    = regexp.MustCompile(`(?m)^(?:\S*/)?(\S+)\(.*\n\t(?:.*/)?(\S+:\d+)`)
	logLine       = regexp.MustCompile(`^\s+\S+\.go:\d+: `)
	resultLine    = regexp.MustCompile(`^(Benchmark|PASS|FAIL$|ok |goos:|goarch:|pkg:|cpu:|Unit |phantom-|#|\s*--- )`)
)

// IsHang reports whether a failure is that of a run which has timed out.
func IsHang(failure string) bool { return strings.Contains(failure, hangPrefix) }

// FailureIn returns the message in the output of a failed run, with the benchmark's stack if it has crashed or hangs.
func FailureIn(text string) string {
	for _, line := range []*regexp.Regexp{hangLine, crashLine} {
		if match := line.FindStringSubmatch(text); match != nil {
			return strings.TrimSpace(match[1]) + stackIn(text)
		}
	}
	if _, rest, ok := strings.Cut(text, UnknownFlag); ok {
		flag, _, _ := strings.Cut(rest, "\n")
		return UnknownFlag + flag // the usage follows
	}
	var logged, others []string
	for line := range strings.Lines(text) {
		words := strings.Join(strings.Fields(line), " ")
		switch {
		case words == "" || resultLine.MatchString(strings.TrimRight(line, "\r\n")):
		case logLine.MatchString(line):
			logged = []string{words} // the last message is the fatal one
		case len(logged) > 0 && strings.HasPrefix(line, "  "):
			logged = append(logged, words)
		case strings.HasPrefix(line, "FAIL\t"):
			others = append(others, strings.TrimSpace(line[strings.LastIndexByte(line, '\t'):]))
		default:
			others = append(others, words)
		}
	}
	if len(logged) > 0 {
		return strings.Join(logged[:min(len(logged), maxMessageLines)], " ")
	}
	// A stack may follow the message.
	if i := slices.IndexFunc(others, func(line string) bool { return strings.HasPrefix(line, "goroutine ") && strings.HasSuffix(line, "]:") }); i > 0 {
		others = append(others[:i], others[len(others)-1])
	}
	return strings.Join(others[max(len(others)-2, 0):], "; ")
}

// stackIn returns the frames of the goroutine that has crashed, or else of the innermost benchmark, each on a new line.
func stackIn(text string) (stack string) {
	dumps := goroutineDump.FindAllStringSubmatch(text, -1)
	isBenchmark := func(dump []string) bool {
		return strings.Contains(dump[2], "testing.(*B).runN") && !strings.Contains(dump[2], "testing.(*B).Run(")
	}
	if len(dumps) == 0 {
		return ""
	}
	at := 0
	if !strings.Contains(text, "panic: ") {
		// Before the first benchmark, the main goroutine hangs.
		at = max(0, slices.IndexFunc(dumps, func(dump []string) bool { return strings.HasPrefix(dump[0], "goroutine 1 ") }))
		if i := slices.IndexFunc(dumps, isBenchmark); i >= 0 {
			at = i
		}
	}
	frames := slices.DeleteFunc(frameLines.FindAllStringSubmatch(dumps[at][2], -1), func(frame []string) bool {
		return strings.HasPrefix(frame[1], "runtime.") || strings.HasPrefix(frame[1], "testing.") || frame[1] == "panic"
	})
	for _, frame := range frames[:min(len(frames), maxFrames)] {
		stack += "\n  " + frame[1] + " at " + frame[2]
	}
	return " [" + dumps[at][1] + "]" + stack
}
