package main

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
)

// playBadNight plants a regression among other commits since a release. The night's issue must name the commit and the function,
// and the row of validate that a planted delay has missed. The night after the fix must close it.
// The two nights have different CPU models: see downloadArtifact.
func playBadNight(ctx context.Context, r *repository) error {
	// The latest real release lacks the planted package.
	if _, err := r.shell(ctx, `awk -v commit="$1" 'END { print $1 "-rehearsal", commit, $3 }' .ci/compat/releases.txt >>.ci/compat/releases.txt`, r.main); err != nil {
		return err
	}
	if r.target.job != "" {
		if err := r.push(ctx, "Record a release"); err != nil {
			return err
		}
		return playFirstEvent(ctx, r)
	}
	culprit, err := r.commitRegression(ctx)
	if err != nil {
		return err
	}
	if _, err := r.expect(ctx, event{name: "schedule", ref: mainBranch, commit: r.main}, "measure", "validate"); err != nil {
		return err
	}
	if err := r.expectIssue(false, "Failed jobs: nightly validate\\.", `transactions +mean latency .* (miss|undecided)`,
		"worse: "+culprit[:12]+" Copy rows for `@reviewer`", `allocations of \S*planted\.encodeRow`); err != nil {
		return err
	}
	if err := r.plant(ctx, fix); err != nil {
		return err
	}
	if _, err := r.shell(ctx, `sed -i /pg_sleep/d "$1"`, validatedLoad); err != nil {
		return err
	}
	if err := r.push(ctx, "Copy rows once"); err != nil {
		return err
	}
	x, err := r.expect(ctx, event{name: "schedule", ref: mainBranch, commit: r.main})
	if err != nil {
		return err
	}
	if err := r.expectIssue(true); err != nil {
		return err
	}
	return r.expectSeries(x, "exact-msgs/op", "ns_op-vs-base")
}

// validatedLoad gets the delay, which the server spends in each transfer. One in the database's code would compile for minutes: .ci/bench/planted
// has those.
const validatedLoad = "harness/internal/command/processes/shop.load"

// commitRegression pushes three commits, and returns the second, which has the regression.
func (r *repository) commitRegression(ctx context.Context) (culprit string, err error) {
	if _, err := r.commit(ctx, "Record a release"); err != nil {
		return "", err
	}
	if err := r.plant(ctx, regression); err != nil {
		return "", err
	}
	if culprit, err = r.commit(ctx, "Copy rows for @reviewer"); err != nil {
		return "", err
	}
	if _, err := r.shell(ctx, `printf '\nconst unused = 0\n' >>harness/internal/planted/encode.go`); err != nil {
		return "", err
	}
	if _, err := r.shell(ctx, `sed -i '/amount + :amount/a select pg_sleep(0.8);' "$1"`, validatedLoad); err != nil {
		return "", err
	}
	return culprit, r.push(ctx, "Add a constant and a delay")
}

// expectIssue requires a single issue, whose text matches some patterns.
func (r *repository) expectIssue(closed bool, patterns ...string) error {
	g, err := readGitHub(r.dir)
	switch {
	case err != nil:
		return err
	case len(g.Issues) != 1:
		return fmt.Errorf("there are %d issues, expected one", len(g.Issues))
	case g.Issues[0].Closed != closed:
		return fmt.Errorf("the issue is closed: %t, expected %t:\n%s", !closed, closed, g.Issues[0].Body)
	}
	return expectText("the issue", g.Issues[0].Body, patterns...)
}

// expectSeries requires that the trend has both nights in one series of each unit.
func (r *repository) expectSeries(x *run, units ...string) error {
	type series struct {
		Unit   string
		Points []struct{}
	}
	var trend struct{ Series []series }
	text, err := r.readArtifact(x, "trend", "trend.json")
	if err == nil {
		err = json.Unmarshal(text, &trend)
	}
	for _, unit := range units {
		if err == nil && !slices.ContainsFunc(trend.Series, func(s series) bool { return s.Unit == unit && len(s.Points) == 2 }) {
			err = fmt.Errorf("no series of %s has both nights", unit)
		}
	}
	return err
}
