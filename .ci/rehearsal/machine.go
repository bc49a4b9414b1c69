package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// A machine is the runner of one job.
type machine struct {
	repository *repository
	run        *run
	home       string // has the workspace and the files of steps
	workspace  string
	env        []string // of all steps; later entries take precedence
	mayPush    bool
	log        *os.File
}

// exported are the values that a runner also has as variables: github.run_id is GITHUB_RUN_ID.
var exported = []string{
	"github.actor", "github.base_ref", "github.event_name", "github.job", "github.ref", "github.ref_name", "github.repository", "github.run_id",
	"github.run_number", "github.server_url", "github.sha", "runner.os",
}

// newMachine prepares an empty workspace, and the variables of a runner.
func (r *repository) newMachine(x *run, job string, s scope) (*machine, error) {
	home := filepath.Join(r.dir, "runner")
	m := &machine{repository: r, run: x, home: home, workspace: filepath.Join(home, "work", "phantomdb"), mayPush: permits(s["github.token"], "contents", "write")}
	m.env = append(slices.Clone(r.env), "CI=true", "GITHUB_ACTIONS=true", "HOME="+home, "GITHUB_WORKSPACE="+m.workspace, "RUNNER_TEMP="+filepath.Join(home, "temp"))
	for _, path := range exported {
		m.env = append(m.env, strings.ToUpper(strings.ReplaceAll(path, ".", "_"))+"="+s[path])
	}
	if err := errors.Join(os.RemoveAll(home), os.MkdirAll(m.workspace, 0o777), os.Mkdir(filepath.Join(home, "temp"), 0o777)); err != nil {
		return nil, err
	}
	var err error
	m.log, err = os.Create(filepath.Join(r.logs, fmt.Sprintf("%d-%s-%s.log", x.id, x.workflow.file, job)))
	return m, err
}

func (m *machine) close() { _ = m.log.Close() }

// errStepFailed is the failure of a step, as opposed to one of the rehearsal.
var errStepFailed = errors.New("the step has failed")

// runSteps runs the steps of a job or an action whose conditions hold. It records their outputs and the job's status in s.
func (m *machine) runSteps(ctx context.Context, steps []step, s scope) error {
	for _, st := range steps {
		runs, err := s.holds(st.If)
		if err != nil {
			return err
		}
		if !runs {
			continue
		}
		fmt.Fprintf(m.log, "### %s\n", cmp.Or(st.Uses, st.Run))
		outputs, err := m.runStep(ctx, st, s)
		for name, value := range outputs {
			s["steps."+st.ID+".outputs."+name] = value
		}
		if ctx.Err() != nil || err != nil && !errors.Is(err, errStepFailed) {
			return cmp.Or(ctx.Err(), err)
		}
		if err != nil {
			fmt.Fprintln(m.log, "###", err)
			s[jobStatus] = failure
		}
	}
	return nil
}

// runStep runs a script or an action, and returns its outputs.
func (m *machine) runStep(ctx context.Context, st step, s scope) (map[string]string, error) {
	if st.Uses == "" {
		return m.runScript(ctx, st, s)
	}
	with, err := s.expandAll(st.With)
	if err != nil {
		return nil, err
	}
	if strings.HasPrefix(st.Uses, "./") {
		return m.runAction(ctx, filepath.Join(m.workspace, st.Uses), with, s)
	}
	name, _, _ := strings.Cut(st.Uses, "@")
	standIn := actions[name]
	if standIn == nil {
		return nil, fmt.Errorf("the rehearsal has no stand-in for %s", name)
	}
	if err := standIn(ctx, m, with, s); err != nil {
		return nil, fmt.Errorf("%w: %w", errStepFailed, err)
	}
	return nil, nil
}

// runAction runs the composite action in a directory.
func (m *machine) runAction(ctx context.Context, dir string, with map[string]string, outer scope) (map[string]string, error) {
	a, err := readYAML[action](filepath.Join(dir, "action.yml"))
	if err != nil {
		return nil, err
	}
	s := maps.Clone(outer)
	maps.DeleteFunc(s, func(path, _ string) bool { // an action sees neither the job's steps nor the repository's variables
		return strings.HasPrefix(path, "steps.") || strings.HasPrefix(path, "inputs.") || strings.HasPrefix(path, "vars.")
	})
	s["github.action_path"], s[jobStatus] = dir, success
	for name, input := range a.Inputs {
		s["inputs."+name] = input.Default
	}
	for name, value := range with {
		if _, declared := a.Inputs[name]; !declared {
			return nil, fmt.Errorf("%s has no input %s", a.Name, name)
		}
		s["inputs."+name] = value
	}
	if err := m.runSteps(ctx, a.Runs.Steps, s); err != nil {
		return nil, err
	}
	outputs := map[string]string{}
	for name, output := range a.Outputs {
		if outputs[name], err = s.expand(output.Value); err != nil {
			return nil, err
		}
	}
	if s[jobStatus] == failure {
		err = errStepFailed
	}
	return outputs, err
}

// runScript runs a step with bash, with the options that GitHub gives it.
func (m *machine) runScript(ctx context.Context, st step, s scope) (map[string]string, error) {
	env, err := s.expandAll(st.Env)
	if err != nil {
		return nil, err
	}
	dir, err := s.expand(st.Directory)
	if err != nil {
		return nil, err
	}
	args := map[string][]string{"": {"-e"}, "bash": {"--noprofile", "--norc", "-eo", "pipefail"}}[st.Shell]
	if args == nil {
		return nil, fmt.Errorf("the rehearsal does not know the shell %s", st.Shell)
	}
	env["GITHUB_ACTION_PATH"] = s["github.action_path"]
	for _, name := range []string{"GITHUB_OUTPUT", "GITHUB_ENV", "GITHUB_STEP_SUMMARY"} {
		env[name] = filepath.Join(m.home, name)
		if err := os.WriteFile(env[name], nil, 0o666); err != nil {
			return nil, err
		}
	}
	cmd := exec.CommandContext(ctx, "bash", append(args, "-c", st.Run)...)
	cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.Env = filepath.Join(m.workspace, dir), m.log, m.log, slices.Clone(m.env)
	for name, value := range env {
		cmd.Env = append(cmd.Env, name+"="+value)
	}
	if err = m.repository.user.run(cmd); errors.As(err, new(*exec.ExitError)) {
		err = fmt.Errorf("%w: %w", errStepFailed, err)
	}
	for name, value := range readAssignments(env["GITHUB_ENV"]) {
		m.env = append(m.env, name+"="+value)
	}
	return readAssignments(env["GITHUB_OUTPUT"]), err
}

// readAssignments reads a file with lines such as name=value.
func readAssignments(file string) map[string]string {
	text, _ := os.ReadFile(file) // a step may remove it
	values := map[string]string{}
	for line := range strings.Lines(string(text)) {
		name, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "=")
		values[name] = value
	}
	return values
}
