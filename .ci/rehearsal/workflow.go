package main

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

const workflowDirectory = ".github/workflows"

// A workflow is a file of workflowDirectory. Reading it fails on a key that these types lack, which the rehearsal would ignore.
type workflow struct {
	Name        string
	On          triggers
	Permissions map[string]string
	Jobs        map[string]*job
	Concurrency yaml.Node

	file  string   // without directory and extension
	order []string // of the jobs, each after those that it needs
}

// A trigger is the configuration of an event in a workflow.
type trigger struct {
	Branches, Tags, Workflows []string
	Inputs                    map[string]input
}

// triggers are those of a workflow, by event.
type triggers map[string]*trigger

// triggerKeys are the keys that isStartedBy and the scenarios honor, by event.
var triggerKeys = map[string][]string{
	"push": {"branches", "tags"}, "workflow_run": {"workflows", "types"}, "workflow_dispatch": {"inputs"}, "workflow_call": {"inputs", "secrets"},
}

// UnmarshalYAML refuses other keys, and ignores the times of a schedule, which are a list.
func (all *triggers) UnmarshalYAML(n *yaml.Node) error {
	var events map[string]yaml.Node
	if err := n.Decode(&events); err != nil {
		return err
	}
	*all = triggers{}
	for name, e := range events {
		var t *trigger
		if e.Kind == yaml.MappingNode {
			for pair := range slices.Chunk(e.Content, 2) {
				if !slices.Contains(triggerKeys[name], pair[0].Value) {
					return fmt.Errorf("the rehearsal does not know on.%s.%s", name, pair[0].Value)
				}
			}
			if err := e.Decode(&t); err != nil {
				return err
			}
		}
		(*all)[name] = t
	}
	return nil
}

type input struct {
	Description, Default string
}

type job struct {
	Needs       names
	If          string
	RunsOn      string `yaml:"runs-on"`
	Permissions map[string]string
	Outputs     map[string]string
	Steps       []step
	Strategy    struct {
		Matrix   struct{ OS []string }
		FailFast bool `yaml:"fail-fast"`
	}
	Timeout                int `yaml:"timeout-minutes"`
	Container, Environment yaml.Node
}

// names is a list of names, or a single one.
type names []string

// UnmarshalYAML accepts both forms.
func (l *names) UnmarshalYAML(n *yaml.Node) error {
	if n.Kind == yaml.ScalarNode {
		*l = names{n.Value}
		return nil
	}
	return n.Decode((*[]string)(l))
}

type step struct {
	ID, If, Uses, Run, Shell string
	Directory                string `yaml:"working-directory"`
	With, Env                map[string]string
}

// An action is a composite action of this repository.
type action struct {
	Name, Description string
	Inputs            map[string]input
	Outputs           map[string]struct{ Description, Value string }
	Runs              struct {
		Using string
		Steps []step
	}
}

// readYAML decodes a file into a workflow or an action.
func readYAML[T workflow | action](file string) (*T, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	d, v := yaml.NewDecoder(f), new(T)
	d.KnownFields(true)
	if err := d.Decode(v); err != nil {
		return nil, fmt.Errorf("%s: the rehearsal cannot read this: %w", file, err)
	}
	return v, nil
}

// readWorkflows reads the workflows of the repository in a directory.
func readWorkflows(dir string) (all []*workflow, err error) {
	files, err := filepath.Glob(filepath.Join(dir, workflowDirectory, "*.y*ml"))
	if err != nil {
		return nil, err
	}
	for _, file := range files {
		w, err := readYAML[workflow](file)
		if err != nil {
			return nil, err
		}
		w.file = strings.TrimSuffix(filepath.Base(file), filepath.Ext(file))
		if err := w.orderJobs(); err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		all = append(all, w)
	}
	return all, nil
}

// orderJobs sets order.
func (w *workflow) orderJobs() error {
	isPending := func(name string) bool { return !slices.Contains(w.order, name) }
	for pending := slices.Sorted(maps.Keys(w.Jobs)); len(pending) > 0; {
		i := slices.IndexFunc(pending, func(name string) bool { return !slices.ContainsFunc(w.Jobs[name].Needs, isPending) })
		if i < 0 {
			return fmt.Errorf("the jobs %s need each other, or one that does not exist", strings.Join(pending, ", "))
		}
		w.order = append(w.order, pending[i])
		pending = slices.Delete(pending, i, i+1)
	}
	return nil
}

// isStartedBy reports whether GitHub would run the workflow for an event.
func (w *workflow) isStartedBy(e event) bool {
	t, listens := w.On[e.name]
	if !listens || t == nil {
		return listens
	}
	matches := func(patterns []string, name string) bool {
		return slices.ContainsFunc(patterns, func(pattern string) bool { ok, _ := filepath.Match(pattern, name); return ok })
	}
	switch tag, isTag := strings.CutPrefix(e.ref, "refs/tags/"); {
	case e.name == "workflow_run":
		return slices.Contains(t.Workflows, e.workflow)
	case e.name != "push":
		return true
	case isTag:
		return matches(t.Tags, tag)
	}
	return matches(t.Branches, strings.TrimPrefix(e.ref, "refs/heads/"))
}
