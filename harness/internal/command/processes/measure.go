package processes

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/benchmode"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/disk"
	"github.com/phantomdb/phantomdb/harness/internal/base/pace"
	"github.com/phantomdb/phantomdb/harness/internal/command/report"
	"github.com/phantomdb/phantomdb/harness/internal/command/validate"
	"github.com/phantomdb/phantomdb/harness/internal/drive/agent"
	"github.com/phantomdb/phantomdb/harness/internal/drive/faults"
	"github.com/phantomdb/phantomdb/harness/internal/node/nodeload"
	"github.com/phantomdb/phantomdb/harness/internal/node/serve"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadresult"
	"github.com/phantomdb/phantomdb/harness/internal/study/testbed"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// A session is one call of Measure.
type session struct {
	*validate.ProcessPlan

	generators agent.Hosts
	text       strings.Builder
	results    validate.ProcessResults
}

// A bed is a cluster that a session has started, on this machine or on hosts.
type bed struct {
	*session
	*testbed.Cluster

	shop     shop
	timeline *timeline
}

var quiet = &cli.Console{Out: io.Discard, Err: io.Discard}

// Measure measures the deployment of a plan, or starts clusters and measures them. After an error of the database, the results have what
// was measured until then.
func Measure(ctx context.Context, c *cli.Console, plan *validate.ProcessPlan) (*validate.ProcessResults, error) {
	s := &session{ProcessPlan: plan, results: validate.ProcessResults{
		Errors: map[string]string{}, Evidence: map[string]string{}, StorageFailures: map[string]error{}, Accounts: map[string]validate.Explained{},
	}}
	if plan.HasSQLLoad() {
		fmt.Fprintf(&s.text, "# phantom: mode!=%s data!=%d\n", plan.Mode, plan.DataBytes)
	}
	fmt.Fprintf(&s.text, "goos: %s\ngoarch: %s\nphantom-mode: %s\npkg: %s\n", runtime.GOOS, runtime.GOARCH, plan.Mode, validate.ProcessPackage)
	measureTarget := s.measureClusters
	if len(plan.Deployed) > 0 {
		measureTarget = s.measureDeployment
	}
	if err := measureTarget(ctx, c); err != nil {
		return nil, err
	}
	if s.results.Failure == nil && s.results.ScaleOutFailure == nil && len(s.results.StorageFailures) == 0 {
		s.text.WriteString("PASS\n")
	}
	err := measure.WriteUnits(&s.text) // for benchstat
	s.results.Text = s.text.String()
	return &s.results, errors.Join(err, context.Cause(ctx))
}

// begin announces a part, with the results so far.
func (s *session) begin(next validate.Part) {
	s.results.Text = s.text.String()
	s.Begin(next, s.results)
}

// measureClusters starts clusters and measures them. An error says that it has not begun.
func (s *session) measureClusters(ctx context.Context, c *cli.Console) (err error) {
	if s.generators, err = agent.StartAll(ctx, s.Generators); err != nil {
		return err
	}
	defer s.generators.Close()
	if len(s.generators) > 0 {
		s.generators.Describe(c, "generator")
	}
	if s.HasSQLLoad() {
		if err := s.measureLayout(ctx, c); err != nil {
			return err
		}
	}
	if s.results.Failure == nil {
		s.measureStorage(ctx)
	}
	if s.results.Failure == nil && len(s.ScaleOut.Sizes) > 0 {
		s.results.ScaleOutFailure = s.measureScaleOut(ctx)
	}
	return nil
}

// measureLayout measures the cluster that the parameters describe. An error says that it has not begun.
func (s *session) measureLayout(ctx context.Context, c *cli.Console) error {
	s.begin(validate.ClusterPart)
	b, err := s.start(ctx, c, s.Layout)
	if err != nil {
		return err
	}
	s.checkDisks(b.Hosts)
	for i, label := range b.allHosts().Labels() {
		s.results.Hosts = append(s.results.Hosts, report.Fact{Name: "Host " + label, Value: b.allHosts()[i].Summary()})
	}
	b.timeline = followHosts(ctx, b.allHosts())
	err = b.blame(ctx, b.measureAll(ctx))
	s.results.Timeline = b.timeline.finish()
	b.Close()
	s.results.Failure = err
	return nil
}

// checkDisks notes a host whose syncs cost nothing.
func (s *session) checkDisks(hosts agent.Hosts) {
	for _, h := range hosts {
		if err := disk.Judge("the directory of "+h.Name, h.FileSystem, h.SyncTime); err != nil {
			s.results.NotDurable = err
		}
	}
}

func (b *bed) tables() shop { return b.shop }

// allHosts returns those of the nodes, and then those of the generators.
func (b *bed) allHosts() agent.Hosts { return slices.Concat(b.Hosts, b.generators) }

// blame marks an error that a lost generator or host explains. A wrong result stays one.
func (b *bed) blame(ctx context.Context, err error) error {
	if _, isWrong := errors.AsType[wrongResult](err); err == nil || isWrong {
		return err
	}
	if stop, ok := errors.AsType[*loadresult.EarlyStop](err); ok && stop.Cause == loadresult.LostGenerator {
		return fmt.Errorf("%w: %w", validate.ErrNotMeasured, stop)
	}
	if lost := b.allHosts().Lost(ctx); lost != nil {
		return fmt.Errorf("%w: %w", validate.ErrNotMeasured, lost)
	}
	return err
}

const (
	// bucketsPerNode is the number of shards of a table for each node.
	bucketsPerNode = 2
	// loadWindow is shorter than the default, with which the leaders of new shards would take half a minute to spread.
	loadWindow = time.Second
)

func (s *session) start(ctx context.Context, c *cli.Console, l agent.Layout) (*bed, error) {
	s.Progress(fmt.Sprintf("starting %d nodes", l.Size()))
	flags := []string{"--" + serve.TestLoadFlag, "--buckets", fmt.Sprint(bucketsPerNode * l.Size()), "--load-window", loadWindow.String()}
	if s.Soak > 0 {
		flags = append(flags, "--memory", fmt.Sprint(soakMemoryBytes(s.DataBytes)))
	}
	cluster, err := testbed.StartCluster(ctx, c, faults.Options{Layout: l, Generators: s.generators, Flags: flags}, s.Program)
	return &bed{session: s, Cluster: cluster, shop: shop{name: "shop", dataBytes: s.DataBytes, isSharded: true}}, err
}

// measureAll measures all cases of one cluster. The layers come last, because they leave shards and registered nodes behind.
func (b *bed) measureAll(ctx context.Context) error {
	if slices.Contains(b.Only, validate.ProcessOverload) && !b.OnlySQL {
		return b.measureOverload(ctx)
	}
	isOnlySoak := len(b.Only) > 0 && !b.OnlySQL
	// Nodes that share a host divide its CPUs, as if each had a machine. Otherwise they displace each other from the caches, and the
	// kernel may queue their threads at one CPU while another is idle.
	err := b.withCPUs(ctx, nodeload.OwnCPUs, func() error {
		if err := b.measureSQL(ctx, b); err != nil || isOnlySoak {
			return err
		}
		return b.accountOnBed(ctx)
	})
	if isOnlySoak {
		return err
	}
	if err == nil {
		err = b.measureStages(ctx)
	}
	if err == nil && b.Includes(validate.ProcessOverload) {
		err = b.measureOverload(ctx)
	}
	if err == nil && b.HasVertical() {
		err = b.measureVertical(ctx)
	}
	if err == nil && !b.OnlySQL {
		err = b.crashUnderLoad(ctx)
	}
	if err != nil || b.OnlySQL {
		return err
	}
	err = b.interleave(ctx, b, map[string]loop{
		b.CaseName(validate.ProcessClusterOps): b.inNodes(nodeload.Management, b.Clients, b.Length),
		b.CaseName(validate.ProcessCommands):   b.inNodes(nodeload.Commands, b.Clients, b.Length),
	})
	if err == nil {
		err = b.accountInNodes(ctx, validate.ProcessClusterOps, nodeload.Management)
	}
	if err == nil {
		err = b.accountInNodes(ctx, validate.ProcessCommands, nodeload.Commands)
	}
	return err
}

// spreadLeaders runs transactions until the nodes serve even shares of them. All shards of a new table begin with the same leader. If
// they do not spread within some load windows, the samples show it.
func (b *bed) spreadLeaders(ctx context.Context, transactions *sqlCase) error {
	const even = 0.15
	patience := 10 * loadWindow
	if b.Mode == benchmode.Quick {
		patience /= 2
	}
	b.Progress("waiting for the leaders to spread")
	for begin := time.Now(); time.Since(begin) < patience; {
		_, before, after, err := b.observe(ctx, loop{loadWindow, transactions.measureFor})
		if err != nil {
			return err
		}
		if cv, _, _ := measure.Variation(before.operations, after.operations); cv < even {
			break
		}
	}
	return nil
}

// crashTime is how long the transactions run before, during and after the crash of a node.
const crashTime = 2 * time.Second

// crashUnderLoad kills a node and restarts it, for the report and for the check of the transactions.
func (b *bed) crashUnderLoad(ctx context.Context) error {
	const victim = 2
	b.Progress("transactions while a node crashes")
	transactions, err := b.connect(ctx, b, "transactions", b.Clients, 0) // a count could end them before the crash
	if err != nil {
		return err
	}
	defer transactions.Close()
	restarted, length := make(chan error, 1), min(crashTime, 2*b.Length)
	stop := context.AfterFunc(ctx, b.Hosts.Close) // a restart does not heed ctx
	defer stop()
	go func() {
		pace.Sleep(ctx, length)
		defer b.timeline.nodeDown()()
		b.Kill(victim)
		pace.Sleep(ctx, length)
		restarted <- b.Start(victim)
	}()
	x, err := transactions.measureFor(ctx, 3*length)
	if err = errors.Join(err, <-restarted); err != nil {
		return err
	}
	b.timeline.add(x)
	recovering, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	return errors.Join(b.AwaitReplicated(recovering), transactions.check(ctx))
}
