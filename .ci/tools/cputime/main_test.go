//go:build unix

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// judgeSteps judges on a machine that is nominal at the time 1000, twice as slow at 2000, and twice as fast at 3000.
func judgeSteps(t *testing.T, steps string) (table string, isOver bool, err error) {
	t.Helper()
	samples := fmt.Sprintf("1000 %f\n2000 %f\n2010 %f\n3000 %f\n", nominalSeconds, nominalSeconds*1.5, nominalSeconds*2.5, nominalSeconds/2)
	var files []string
	for _, text := range []string{"# step warm cold\ntest 100 300 # a reason\n", steps, samples} {
		file := filepath.Join(t.TempDir(), "rows.txt")
		require.NoError(t, os.WriteFile(file, []byte(text), 0o666))
		files = append(files, file)
	}
	var out strings.Builder
	isOver, err = judge(&out, files[0], files[1], files[2])
	return out.String(), isOver, err
}

func TestBudgetFollowsTheMachine(t *testing.T) {
	for line, want := range map[string]bool{
		"test warm 1000 10 90 9":      false,
		"test warm 1000 10 90 11":     true,
		"test warm 1000 500 1 1":      false, // wall time does not count
		"test cold 1000 10 290 9":     false,
		"test cold 1000 10 290 11":    true,
		"test warm 2000 10 190 9":     false,
		"test warm 2000 10 190 11":    true,
		"test warm 3000 10 90 9":      false,
		"test warm 3000 10 90 11":     true,
		"test warm 5000 10 90 11":     true, // no sample
		"test unjudged 1000 10 900 0": false,
	} {
		table, isOver, err := judgeSteps(t, line)
		require.NoError(t, err)
		assert.Equal(t, want, isOver, line)
		assert.Equal(t, want, strings.Contains(table, "test is over its budget"), table)
	}
}

func TestEachStepNeedsABudget(t *testing.T) {
	_, _, err := judgeSteps(t, "new unjudged 1000 1 1 1")
	assert.ErrorContains(t, err, "no line for the step new")
}

func TestFixedWorkIsDoneToItsEnd(t *testing.T) {
	assert.NoError(t, typeCheck(fixedSource()))
}
