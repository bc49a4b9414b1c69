package main

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestFlagsThatWouldBeIgnoredAreRefused(t *testing.T) {
	for name, c := range map[string]struct {
		options
		given string
		args  []string
		want  string
	}{
		"replay with logs":      {options: options{logs: true}, given: "seed"},
		"search of all seeds":   {options: options{all: true, limit: time.Hour}, given: "for"},
		"seed without its flag": {args: []string{"7"}, want: `expected only flags, not "7"`},
		"no seeds":              {given: "seeds", want: "above 0"},
		"no faults":             {given: "faults", want: "above 0"},
		"negative time":         {options: options{limit: -time.Second}, given: "for", want: "above 0"},
		"all without a search":  {options: options{all: true}, want: "--all needs a search"},
		"search with logs":      {options: options{logs: true, faults: 9}, given: "faults", want: "--logs needs a replay"},
	} {
		err := c.check(map[string]bool{c.given: true}, c.args)
		if c.want == "" {
			require.NoError(t, err, name)
		} else {
			require.ErrorContains(t, err, c.want, name)
		}
	}
}
