package sqlload

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/publish"
	"github.com/phantomdb/phantomdb/harness/internal/drive/datacheck"
	"github.com/phantomdb/phantomdb/harness/internal/drive/pgbench"
	"github.com/phantomdb/phantomdb/harness/internal/drive/schedule"
	"github.com/phantomdb/phantomdb/harness/internal/drive/source"
	"github.com/phantomdb/phantomdb/harness/internal/drive/workload"
	"github.com/phantomdb/phantomdb/harness/internal/judge/slo"
	"github.com/phantomdb/phantomdb/harness/internal/read/serverlog"
)

// readScriptsOrWorkload reads the scripts or the workload into p, and returns the arguments that are neither.
func (p *arguments) readScriptsOrWorkload(fs *flag.FlagSet, args []string) (addresses []string, err error) {
	fs.Visit(func(f *flag.Flag) {
		p.hasScale = p.hasScale || f.Name == "s"
		p.hasLength = p.hasLength || f.Name == "for"
	})
	for _, a := range args {
		if name, mix, ok := source.CutWorkload(a); ok && p.Workload == nil {
			p.sourceArgs, err = []string{a}, p.readWorkload(name, mix)
		} else if source.IsScript(a) {
			p.files = append(p.files, a)
		} else {
			addresses = append(addresses, a)
		}
	}
	var scripts []source.Arg
	if p.asPgbench != nil {
		scripts = slices.Clone(p.asPgbench.Scripts)
	}
	for i, name := range slices.Concat(p.files, p.builtins) {
		scripts = append(scripts, source.Arg{Name: name, IsBuiltin: i >= len(p.files)})
	}
	for _, s := range scripts {
		if s.IsBuiltin {
			p.sourceArgs = append(p.sourceArgs, "-b")
		}
		p.sourceArgs = append(p.sourceArgs, s.Name)
	}
	if wrong := p.ReadScripts(scripts, p.stdin); errors.Is(wrong, source.ErrNoScript) {
		err = errors.Join(err, cmp.Or(source.SuggestWorkload(addresses), wrong))
	} else {
		err = errors.Join(err, wrong)
	}
	p.FindsScale = p.IsBuiltin && !p.hasScale
	return addresses, err
}

// readWorkload reads a workload with its phases, service levels and checks.
func (p *arguments) readWorkload(name, mix string) error {
	if err := p.OpenWorkload(name, mix); err != nil {
		return err
	}
	if err := cmp.Or(p.addPhasesAndLevels(p.Workload), p.addChecks(p.Workload)); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// addPhasesAndLevels adds the service levels of a workload, and its terminals or phases unless the user has asked for another load.
func (p *arguments) addPhasesAndLevels(w *workload.Workload) error {
	phases, err := schedule.ParsePhases(w.Phases)
	if err != nil {
		return fmt.Errorf("[phases]: %w", err)
	}
	levels := w.Levels
	switch hasOtherLoad := p.rateText != "" || len(p.Phases) > 0; {
	case p.MixTerminals != nil && (hasOtherLoad || !p.allowsTerminals):
		return errors.New("terminals set their own pace: expected another mix, or the command load without --rate and --phase")
	case p.MixTerminals != nil:
		levels = slices.Concat(levels, p.MixTerminals.Levels)
	case !hasOtherLoad:
		p.Phases = phases
	}
	for _, text := range levels {
		l, err := slo.Parse(text)
		if err == nil && l.Phase != "" && !schedule.HasPhase(phases, l.Phase) {
			err = fmt.Errorf("%s: there is no phase %s", text, l.Phase)
		}
		if err != nil {
			return fmt.Errorf("[levels]: %w", err)
		}
		if p.rateText != maxRate && (l.Phase == "" || schedule.HasPhase(p.Phases, l.Phase)) { // else the user asked for another load
			p.Levels = append(p.Levels, l)
		}
	}
	if p.MixTerminals != nil {
		return p.useTerminals()
	}
	return nil
}

// addChecks adds the checks of a workload that apply to the mix.
func (p *arguments) addChecks(w *workload.Workload) error {
	for _, text := range w.Checks {
		check, err := datacheck.Parse(text)
		if err != nil {
			return fmt.Errorf("[checks]: %w", err)
		}
		if len(check.Terms) == 0 || slices.ContainsFunc(check.Terms, func(t datacheck.Term) bool { return p.KindOf(t.Script) >= 0 }) {
			p.Checks = append(p.Checks, check)
		}
	}
	return nil
}

// workloadArgs returns the arguments with which another command runs the same transactions.
func (p *arguments) workloadArgs() []string {
	if p.Recording != nil {
		return slices.Clone(p.Recording.Paths)
	}
	args := slices.Clone(p.sourceArgs)
	if p.hasScale {
		args = append(args, "-s", fmt.Sprint(p.Options.Scale))
	}
	if p.Options.Protocol != pgbench.Simple {
		args = append(args, "-M", string(p.Options.Protocol))
	}
	if p.Workload != nil && p.Options.Seed != 1 { // its tables depend on it
		args = append(args, "--random-seed", fmt.Sprint(p.Options.Seed))
	}
	for _, name := range slices.Sorted(maps.Keys(p.Options.Variables)) {
		args = append(args, "-D", publish.Variable(name, p.Options.Variables[name]))
	}
	return args
}

// inputFiles returns the names of the scripts, the workload or the logs, among other words.
func (p *arguments) inputFiles() (names []string) {
	for _, arg := range p.workloadArgs() {
		name, _ := source.CutWeight(arg)
		if file, _, ok := source.CutWorkload(arg); ok {
			name = file
		}
		names = append(names, name)
	}
	return names
}

// hasRecords reports whether a file is a log that can be replayed.
func hasRecords(path string) bool {
	l, err := serverlog.Open(path)
	if err == nil {
		l.Close()
	}
	return err == nil
}

// splitLogArgs separates the arguments that name logs (.json, .csv or .log, also with .gz) from the others.
func splitLogArgs(args []string) (logs, rest []string) {
	for _, a := range args {
		ending := filepath.Ext(strings.TrimSuffix(strings.ToLower(a), ".gz"))
		if (ending == ".json" || ending == ".csv" || ending == ".log" && hasRecords(a)) && !strings.Contains(a, "://") {
			logs = append(logs, a)
		} else {
			rest = append(rest, a)
		}
	}
	return logs, rest
}

// checkReplay returns an error for flags and arguments that conflict with a replay. rest are the other arguments.
func (p *arguments) checkReplay(rest []string) error {
	hasScript := len(p.files)+len(p.builtins) > 0 || slices.ContainsFunc(rest, func(arg string) bool {
		_, _, isWorkload := source.CutWorkload(arg)
		return isWorkload || source.IsScript(arg)
	})
	switch {
	case hasScript:
		return errors.New("a log and a script or workload: expected one of them")
	case p.rateText != "" || len(p.Phases) > 0 || len(p.Faults.Rotation) > 0:
		return errors.New("a log has its own load: expected --speed, and no --rate, --phase or --faults")
	case !(p.Recording.Speed > 0 && p.Recording.Speed <= maxSpeed):
		return fmt.Errorf("--speed %g: expected a factor above 0, up to %g", p.Recording.Speed, float64(maxSpeed))
	}
	for _, check := range p.Checks {
		if len(check.Terms) > 0 {
			return fmt.Errorf("--check %q: only constant = and empty = can be checked for a log", check.Text)
		}
	}
	l, err := serverlog.Open(p.Recording.Paths...)
	if err == nil {
		l.Close()
	}
	return err
}

// maxSpeed replays a month in three seconds.
const maxSpeed = 1_000_000
