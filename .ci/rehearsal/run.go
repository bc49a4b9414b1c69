package main

import (
	"context"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"time"
)

// The results of jobs.
const (
	success = "success"
	failure = "failure"
	skipped = "skipped"
)

// An event starts workflows.
type event struct {
	name, ref, commit string
	base              string // the branch that a pull request is for
	workflow          string // the name of the workflow that has ended, for workflow_run
	payload           scope  // with paths below github.event and inputs
}

// A run is one execution of a workflow.
type run struct {
	id       int
	workflow *workflow
	event    event
	results  map[string]string // by job
	outputs  scope             // with paths below needs
	logs     map[string]string // the file of each job that has run
}

// trigger runs the repository's target for an event, and then the workflows that follow it. All jobs of these must succeed.
func (r *repository) trigger(ctx context.Context, e event) (*run, error) {
	w := r.target.workflow
	if !w.isStartedBy(e) {
		return nil, fmt.Errorf("%s.yml does not start on %s of %s", w.file, e.name, e.ref)
	}
	first, err := r.runWorkflow(ctx, r.target, e)
	if err != nil {
		return nil, err
	}
	const about = "github.event.workflow_run."
	ended := event{name: "workflow_run", ref: mainBranch, commit: r.main, workflow: w.Name, payload: scope{
		about + "id": strconv.Itoa(first.id), about + "event": e.name, about + "html_url": fmt.Sprintf("https://github.com/%s/actions/runs/%d", repositoryName, first.id),
		about + "head_sha": e.payload["github.event.pull_request.head.sha"], about + "head_branch": e.payload["github.event.pull_request.head.ref"],
		about + "head_repository.owner.login": owner,
	}}
	for _, follower := range r.workflows {
		if !follower.isStartedBy(ended) {
			continue
		}
		next, err := r.runWorkflow(ctx, target{workflow: follower}, ended)
		if err == nil {
			err = next.expectFailures()
		}
		if err != nil {
			return nil, err
		}
	}
	return first, nil
}

// runWorkflow runs the jobs of a target, one after the other. An error is a fault of the rehearsal, not the failure of a job.
func (r *repository) runWorkflow(ctx context.Context, to target, e event) (*run, error) {
	r.runs++
	x := &run{id: r.runs, workflow: to.workflow, event: e, results: map[string]string{}, outputs: scope{}, logs: map[string]string{}}
	for _, name := range to.workflow.order {
		if to.job != "" && to.job != name {
			continue
		}
		began := time.Now()
		note, err := r.runJob(ctx, x, name)
		if err != nil {
			return nil, fmt.Errorf("%s/%s: %w", to.workflow.file, name, err)
		}
		fmt.Printf("%-8s %4.0f s  %s/%s, run %d%s\n", x.results[name], time.Since(began).Seconds(), to.workflow.file, name, x.id, note)
	}
	return x, nil
}

// runJob runs a job unless its condition or its system excludes it, and records its result. note says how it differs from GitHub.
func (r *repository) runJob(ctx context.Context, x *run, name string) (note string, err error) {
	j, s := x.workflow.Jobs[name], r.scopeOf(x, name)
	x.results[name] = skipped
	systems := j.Strategy.Matrix.OS
	if systems == nil {
		system, err := s.expand(j.RunsOn)
		if err != nil {
			return "", err
		}
		systems = []string{system}
	}
	for _, system := range systems {
		if strings.HasPrefix(system, "ubuntu-") {
			s["matrix.os"] = system
		} else if !strings.HasPrefix(system, "macos-") && !strings.HasPrefix(system, "windows-") {
			return "", fmt.Errorf("the rehearsal does not know the runner %q", system)
		}
	}
	if s["matrix.os"] == "" {
		return ": for " + strings.Join(systems, " and "), nil
	}
	runs, err := s.holds(j.If)
	path := x.workflow.file + "/" + name
	r.ran[path] = r.ran[path] || runs
	if !runs || err != nil {
		return ": by its condition", err
	}
	if !j.Container.IsZero() {
		note = ": without its container"
	}
	m, err := r.newMachine(x, name, s)
	if err != nil {
		return "", err
	}
	defer m.close()
	s[jobStatus] = success
	if err := m.runSteps(ctx, j.Steps, s); err != nil {
		return "", err
	}
	x.results[name], x.logs[name] = s[jobStatus], m.log.Name()
	outputs, err := s.expandAll(j.Outputs)
	for output, value := range outputs {
		x.outputs["needs."+name+".outputs."+output] = value
	}
	return note, err
}

// scopeOf returns what the expressions of a job can name before its first step.
func (r *repository) scopeOf(x *run, name string) scope {
	j, e := x.workflow.Jobs[name], x.event
	permissions := j.Permissions
	if permissions == nil {
		permissions = x.workflow.Permissions
	}
	id := strconv.Itoa(x.id)
	s := scope{
		"github.event_name": e.name, "github.ref": e.ref, "github.ref_name": strings.SplitN(e.ref, "/", 3)[2], "github.sha": e.commit, "github.base_ref": e.base,
		"github.repository": repositoryName, "github.actor": owner, "github.server_url": "https://github.com", "github.job": name,
		"github.run_id": id, "github.run_number": id, "github.token": tokenFor(permissions), "runner.os": "Linux", jobStatus: success,
	}
	if t := x.workflow.On[e.name]; t != nil {
		for name, input := range t.Inputs {
			s["inputs."+name] = input.Default
		}
	}
	maps.Copy(s, shortForms)
	maps.Copy(s, e.payload)
	maps.Copy(s, x.outputs)
	for _, needed := range j.Needs {
		result, ran := x.results[needed]
		if !ran { // the target is this job alone
			result = success
		}
		if s["needs."+needed+".result"] = result; result != success && s[jobStatus] != failure {
			s[jobStatus] = result
		}
	}
	return s
}
