package analyze

import (
	"context"
	"encoding/binary"
	"errors"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/txn"
)

// FingerprintProgramName is the name of FingerprintProgram.
const FingerprintProgramName = "query.fingerprint"

// maxFingerprintReads bounds the rows that FingerprintProgram reads, like partBytes. A load leaves far fewer outside of ingested blocks.
const maxFingerprintReads = 1 << 18

// FingerprintProgram is the txn.Program that returns the runner.Fingerprint of the latest rows of a span, in 8 bytes. It returns
// nothing if that is not cheap to compute.
func FingerprintProgram(_ context.Context, rows *txn.Rows, _ []byte) ([]byte, error) {
	if !rows.Complete() {
		return nil, nil
	}
	start, end := rows.Span()
	counts, err := rows.Store().CountByWriter(start, end, maxFingerprintReads)
	if counts == nil || err != nil {
		return nil, err
	}
	var sum runner.Fingerprint
	for writer, n := range counts {
		sum += runner.FingerprintOf(writer, n)
	}
	return binary.BigEndian.AppendUint64(nil, uint64(sum)), nil
}

// TakeLoaded returns the statistics that a bulk load on this node has collected for a table, if the table has exactly the rows of
// that load. Otherwise it returns nil, as it does for each later call.
func TakeLoaded(ctx context.Context, r *runner.Runner, t *catalog.Table) (*catalog.Statistics, error) {
	load, found := r.Loads.Take(t)
	if !found {
		return nil, nil
	}
	answers, err := computeOnRows(ctx, r, t, FingerprintProgramName, nil)
	if errors.Is(err, cluster.ErrSplit) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var sum runner.Fingerprint
	for _, b := range answers {
		if len(b) != 8 {
			return nil, nil
		}
		sum += runner.Fingerprint(binary.BigEndian.Uint64(b))
	}
	if sum != load.Fingerprint {
		return nil, nil
	}
	return load.Statistics()
}
