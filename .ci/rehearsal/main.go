package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
)

// standIns are the programs that this one replaces, when it is called by their names.
var standIns = map[string]func(args []string) error{"gh": gh, "docker": docker}

func main() {
	name, run := filepath.Base(os.Args[0]), rehearse
	if standIn := standIns[name]; standIn != nil {
		run = standIn
	}
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintf(os.Stderr, "%s: %v\n", name, err)
		os.Exit(1)
	}
}

// rehearse plays the scenarios of workflows, by default of all.
func rehearse(names []string) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	workflows, err := readWorkflows(".")
	if err != nil {
		return err
	}
	if len(names) == 0 {
		for _, w := range workflows {
			if _, follows := w.On["workflow_run"]; !follows { // the scenario of the other workflow starts it
				names = append(names, w.file)
			}
		}
	}
	for _, name := range names {
		if _, err := findTarget(workflows, name); err != nil {
			return err
		}
	}
	var errs []error
	for _, name := range names {
		to, _ := findTarget(workflows, name)
		if err := play(ctx, workflows, to); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", name, err))
		}
		if ctx.Err() != nil {
			break
		}
	}
	if len(errs) == 0 {
		fmt.Println("rehearsed:", strings.Join(names, ", "))
	}
	return errors.Join(errs...)
}

// A target is a workflow, or one of its jobs.
type target struct {
	workflow *workflow
	job      string // "" for all
}

// findTarget returns the target with a name such as nightly or weekly/soak.
func findTarget(workflows []*workflow, name string) (target, error) {
	file, job, _ := strings.Cut(name, "/")
	for _, w := range workflows {
		if w.file != file {
			continue
		}
		if job != "" && w.Jobs[job] == nil {
			return target{}, fmt.Errorf("%s.yml has no job %q: expected one of %s", file, job, strings.Join(w.order, ", "))
		}
		return target{w, job}, nil
	}
	return target{}, fmt.Errorf("there is no %s/%s.yml", workflowDirectory, file)
}

// play plays the scenario of a target in a repository of its own.
func play(ctx context.Context, workflows []*workflow, to target) (err error) {
	r, err := newRepository(ctx, workflows, to)
	if r != nil {
		defer func() { err = errors.Join(err, r.remove()) }()
	}
	if err != nil {
		return err
	}
	scenario := scenarios[to.workflow.file]
	if scenario == nil {
		scenario = playFirstEvent
	}
	if err := scenario(ctx, r); err != nil {
		return err
	}
	return r.expectAllRan()
}
