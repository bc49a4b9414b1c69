package source

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/drive/dbserver"
	"github.com/phantomdb/phantomdb/harness/internal/drive/pgbench"
	"github.com/phantomdb/phantomdb/harness/internal/drive/workload"
	"github.com/phantomdb/phantomdb/harness/load"
)

// CutWorkload splits an argument of the form WORKLOAD/MIX. ok is false unless it names a workload file or a standard
// workload.
func CutWorkload(arg string) (name, mix string, ok bool) {
	if strings.Contains(arg, "://") {
		return "", "", false
	}
	if isWorkloadFile(arg) {
		return arg, "", true
	}
	if i := strings.LastIndexByte(arg, '/'); i >= 0 && isWorkloadFile(arg[:i]) {
		if info, err := os.Stat(arg[:i]); err != nil || !info.IsDir() {
			return arg[:i], arg[i+1:], true
		}
	}
	name, mix, _ = strings.Cut(arg, "/")
	if _, err := os.Stat(arg); err == nil || !slices.Contains(workload.Standard(), name) {
		return "", "", false
	}
	return name, mix, true
}

func isWorkloadFile(name string) bool { return strings.EqualFold(filepath.Ext(name), workload.Ending) }

// derivedWorkloads are the standard workloads by the benchmarks from which they are derived.
var derivedWorkloads = map[string]string{
	"tpcc": "orderentry", "tpch": "decision", "tpcb": "pgbench/tpcb-like", "ssb": "star", "clickbench": "clicks",
}

// SuggestWorkload returns an error that names the standard workload which one of the arguments may mean, nil if there is none.
func SuggestWorkload(args []string) error {
	for _, a := range args {
		if name := derivedWorkloads[strings.ReplaceAll(strings.ToLower(a), "-", "")]; name != "" {
			return fmt.Errorf("there is no workload %s: the one derived from it is %s", a, name)
		}
		if near := cli.Nearest(a, workload.Standard()); near != "" {
			return fmt.Errorf("there is no workload %s: did you mean %s?", a, near)
		}
	}
	return nil
}

// OpenWorkload reads a workload file or a standard workload. It takes the scripts with the weights of a mix.
func (src *Source) OpenWorkload(name, mixName string) error {
	w, err := workload.OpenStandard(name)
	if isWorkloadFile(name) {
		text, problem := ReadText(name)
		if problem != nil {
			return problem
		}
		w, err = workload.Parse(name, text)
	}
	if err != nil {
		return err
	}
	return src.UseWorkload(w, mixName)
}

// UseWorkload takes the scripts of a workload with the weights of a mix.
func (src *Source) UseWorkload(w *workload.Workload, mixName string) error {
	mix, err := w.Mix(mixName)
	if err != nil {
		return err
	}
	src.Workload, src.mixName = w, mixName
	src.MixTerminals = mix.Terminals
	var kinds []load.Kind
	for i, weight := range mix.Weights {
		if weight > 0 {
			src.Scripts = append(src.Scripts, w.Scripts[i])
			kinds = append(kinds, load.Kind{Name: w.Scripts[i].Title, Weight: weight})
		}
	}
	if src.Mix, err = load.NewMix(kinds...); err != nil {
		return fmt.Errorf("%s: %w", w.Name, err)
	}
	return nil
}

// PrepareTables creates and fills the tables of a workload, runs its start script, and returns the variables for all clients.
func (src *Source) PrepareTables(ctx context.Context, c *cli.Console, nodes dbserver.Nodes, o pgbench.Options) (variables pgbench.Variables, err error) {
	err = src.withFiller(ctx, nodes, o, func(f *workload.Filler) error {
		w, shared := src.Workload, f.Client
		defer func() { variables = shared.Variables() }()
		if w.Define != nil {
			if err := shared.Define(w.Define); err != nil {
				return err
			}
		}
		progress := cli.StartProgress(c, "looking for the tables of "+w.Name)
		defer progress.Close()
		f.OnProgress = func(table string, share float64) {
			progress.SetText(fmt.Sprintf("filling %s, %.0f %%,", table, 100*share))
		}
		if err := f.Fill(ctx); err != nil || w.Start == nil {
			return err
		}
		return shared.Run(ctx, w.Start)
	})
	return variables, err
}

// DropTables removes the tables of a workload.
func (src *Source) DropTables(ctx context.Context, nodes dbserver.Nodes, o pgbench.Options) error {
	return src.withFiller(ctx, nodes, o, func(f *workload.Filler) error { return f.Drop(ctx) })
}

// withFiller calls do with a connected filler, if there is a workload.
func (src *Source) withFiller(ctx context.Context, nodes dbserver.Nodes, o pgbench.Options, do func(*workload.Filler) error) error {
	if src.Workload == nil {
		return nil
	}
	return nodes.With(ctx, func(conn *pgconn.PgConn) error {
		o.Protocol, o.Times = pgbench.Simple, nil
		client := pgbench.NewClients(1, o)[0]
		client.Connect(conn)
		return do(&workload.Filler{Workload: src.Workload, Conn: conn, Client: client, Scale: max(o.Scale, 1), Seed: o.Seed, WasChecked: src.WasChecked})
	})
}
