package sqlload

import (
	"errors"
	"flag"
	"fmt"

	"github.com/phantomdb/phantomdb/harness/internal/drive/faults"
	"github.com/phantomdb/phantomdb/harness/internal/drive/replay"
	"github.com/phantomdb/phantomdb/harness/internal/drive/schedule"
)

// defineLoadFlags defines the flags of the offered load. It returns the recording that the flags of a replay fill in.
func (p *arguments) defineLoadFlags(fs *flag.FlagSet) *replay.Recording {
	log := &replay.Recording{}
	fs.StringVar(&p.rateText, "rate", "", "`transactions` per second, or max for a closed loop; default: a range of rates up to the capacity")
	fs.Func("phase", "`phase` of a run with several, such as 'rush 1m 500..3000': a name, a time and a rate", func(text string) error {
		ph, err := schedule.ParsePhase(text)
		p.Phases = append(p.Phases, ph)
		return err
	})
	fs.Float64Var(&log.Speed, "speed", 1, "`factor` by which a log is replayed faster than it was written")
	defineDatabaseFlag(fs, log)
	return log
}

func defineDatabaseFlag(fs *flag.FlagSet, rec *replay.Recording) {
	fs.StringVar(&rec.Database, "log-database", "", "`name` of the database in the log; default: that of the address, or the only one")
}

// checkLoad returns an error for flags that conflict with phases, or that need a log. With --for it also scales the
// phases.
func (p *arguments) checkLoad(log *replay.Recording) error {
	var errs []error
	if p.Recording == nil && (log.Speed != 1 || log.Database != "") {
		errs = append(errs, errors.New("--speed and --log-database apply to a log: expected one, such as postgresql.json"))
	}
	if p.hasLength && p.rateText == "" && len(p.Phases) > 0 {
		errs = append(errs, schedule.ScalePhases(p.Phases, p.Length))
	}
	if p.rateText == maxRate && len(p.Levels) > 0 {
		errs = append(errs, errors.New("--level does not apply to the closed loop of --rate max: expected a rate such as 500; with --pgbench, -R"))
	}
	for _, l := range p.Levels {
		if l.Phase != "" && !schedule.HasPhase(p.Phases, l.Phase) {
			errs = append(errs, fmt.Errorf("--level %q: there is no phase %s", l.Text, l.Phase))
		}
	}
	return errors.Join(errs...)
}

// parseLoad parses --rate into a phase without a name, or checks the phases if there is no rate. Both together are an error.
func (p *arguments) parseLoad() (err error) {
	if p.rateText == "" {
		return schedule.CheckPhases(p.Phases)
	}
	if len(p.Phases) > 0 {
		return errors.New("--rate and --phase: expected one of them")
	}
	if p.OnlyCapacity = p.rateText == maxRate; p.OnlyCapacity {
		return nil
	}
	ph := schedule.Phase{Length: p.Length, Rate: p.rateText}
	ph.Schedule, err = schedule.ParseRate(p.rateText)
	if p.Phases = []schedule.Phase{ph}; err != nil {
		return fmt.Errorf("--rate %s: %w", p.rateText, err)
	}
	return nil
}

// maxRate is the --rate that measures only the capacity: the first row of a curve.
const maxRate = "max"

// defineFaultFlags declares the flags --faults, --fault-hook and --heal-hook, which add faults and hooks to p.
func (p *arguments) defineFaultFlags(fs *flag.FlagSet) {
	all := faults.JoinKinds(faults.BuiltinKinds)
	fs.Func("faults", "comma-separated `kinds` of faults to inject in rotation, one every 10 s: "+all, func(text string) error {
		p.Faults.Rotation = append(p.Faults.Rotation, schedule.ParseFaults(text)...)
		return nil
	})
	fs.Func("fault-hook", "`command` that injects a fault into your own database, such as 'crash=ssh {host} pkill -9 postgres'", func(text string) error { return p.Faults.Hooks.Add(text, false) })
	fs.Func("heal-hook", "`command` that heals the fault of --fault-hook after 2 s, such as 'crash=ssh {host} pg_ctl start'", func(text string) error { return p.Faults.Hooks.Add(text, true) })
}
