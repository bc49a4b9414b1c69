package gobench

import (
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/command/bisect"
	"github.com/phantomdb/phantomdb/harness/internal/command/check"
	"github.com/phantomdb/phantomdb/harness/internal/command/gate"
	"github.com/phantomdb/phantomdb/harness/internal/command/planning"
	"github.com/phantomdb/phantomdb/harness/internal/command/run"
	"github.com/phantomdb/phantomdb/harness/internal/command/scaling"
	"github.com/phantomdb/phantomdb/harness/internal/command/trend"
)

// Commands returns all commands for benchmarks. load is the command that plan --verify runs.
func Commands(load *cli.Command) []*cli.Command {
	return append(BenchgateCommands(), scaling.Command(), planning.Command(load), check.BandsCommand())
}

// BenchgateCommands returns the commands of benchgate: those that are useful in any Go module.
func BenchgateCommands() []*cli.Command {
	return []*cli.Command{run.Command(), check.Command(), check.CompareCommand(), check.ReportCommand(), gate.Command(), bisect.Command(), trend.Command()}
}
