package exec

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/types/batch"
)

// An Admitter lets a statement wait until the node has memory for full batches of rows, and for the buffers of operators that spill.
type Admitter interface {
	// FreeBytes returns how much memory the statement may use before it calls Admit.
	FreeBytes() int
	// Admit is called before each further batch, as the statement may have lost its memory during a wait.
	Admit(ctx context.Context) error
	// TryAdmit is Admit if that need not wait, and otherwise returns false.
	TryAdmit() bool
}

// A bufferCounter is an Admitter that wants to know the memory of a run that its operators do not count.
type bufferCounter interface {
	CountBuffers(bytes int64)
}

const (
	// scanExpansion is how many times the rows that a scan has read it may have in memory: its pages grow by that factor.
	scanExpansion = 4
	// maxScanBufferBytes is about the memory of a full page, and of a full batch with its copy.
	maxScanBufferBytes = 4 * batchBytes
	// scannedRowBytes is the memory of a row in a page, besides its key and its value.
	scannedRowBytes = 64
)

// countScanned records a batch that a scan has read.
func (r *run) countScanned(rows, bytes int) {
	if b := r.input.budget; b != nil {
		b.scanned += int64(bytes + rows*scannedRowBytes)
	}
}

// batchLimit returns the size at which a scan ends its next batch.
func (r *run) batchLimit() int {
	if b := r.input.budget; b != nil && b.admitter != nil && !b.isAdmitted {
		return min(b.admitter.FreeBytes()/2, batchBytes) // a scan copies its rows
	}
	return batchBytes
}

// fewRows is the batch of a set-returning function whose statement may use little memory. Expressions can make each row wide.
const fewRows = 32

// generatedRowsLimit returns the number of rows at which a set-returning function ends its next batch.
func (r *run) generatedRowsLimit() int {
	if r.batchLimit() < smallFragmentBytes/2 {
		return fewRows
	}
	return batch.Size
}

// admitIfLarge is called by a source of rows before each batch. It waits for the admitter once a batch was full, or operators have stored
// much.
func (r *run) admitIfLarge(wasFull bool) error {
	b := r.input.budget
	if b == nil || b.admitter == nil {
		return nil
	}
	if !b.isAdmitted && !wasFull && b.used <= int64(b.admitter.FreeBytes()) {
		return nil
	}
	b.isAdmitted = true
	if c, ok := b.admitter.(bufferCounter); ok {
		c.CountBuffers(min(scanExpansion*b.scanned, maxScanBufferBytes))
	}
	return b.admitter.Admit(r.ctx)
}

// runAdmitted is runFragment for a statement that may have no grant yet. How much a fragment needs is unknown, and it cannot wait at its
// server. So it takes a grant if one is free. Otherwise it is tried with little memory first, so that small queries never wait.
func (o *gatherOp) runAdmitted(r *run, in *Input, calls []Call, buckets []int) ([][][]byte, error) {
	switch b := in.budget; {
	case b == nil || b.admitter == nil:
	case b.isAdmitted:
		if err := r.admitIfLarge(true); err != nil {
			return nil, err
		}
	case b.admitter.TryAdmit():
		return o.runOnTrial(r, in, calls, buckets)
	default:
		answers, err := o.runFragment(r, in, calls, buckets, true)
		if err != nil || !hasTooLarge(answers) {
			return answers, err
		}
		if err := r.admitIfLarge(true); err != nil {
			return nil, err
		}
	}
	return o.runFragment(r, in, calls, buckets, false)
}

// runOnTrial is runFragment under a grant that happened to be free. A statement with small answers does not depend on it later.
func (o *gatherOp) runOnTrial(r *run, in *Input, calls []Call, buckets []int) ([][][]byte, error) {
	answers, err := o.runFragment(r, in, calls, buckets, false)
	in.budget.isAdmitted = hasTooLarge(answers)
	return answers, err
}

func hasTooLarge(answers [][][]byte) bool {
	isTooLarge := func(answer []byte) bool { return len(answer) == 1 && answer[0] == answerTooLarge }
	return slices.ContainsFunc(answers, func(list [][]byte) bool { return slices.ContainsFunc(list, isTooLarge) })
}

// The answers of all buckets arrive before an operator can count or spill them. A statement's grant covers grantedAnswerBytes of them.
const grantedAnswerBytes = 2 * MaxAnswerBytes

// minSharedAnswerBytes is the least memory that a node has for longer answers.
const minSharedAnswerBytes = 8 * MaxAnswerBytes

// reserveAnswers reserves the memory of the answers to some calls, and returns how often MaxAnswerBytes must be halved for them. If other
// statements have reserved too much, they must fit the grant. The caller reads the rows of longer answers in pages.
func (b *budget) reserveAnswers(calls int, divisible bool) (halvings byte) {
	bytes := int64(calls) * MaxAnswerBytes
	if divisible {
		bytes = int64(calls) * maxPartsBytes
	}
	if b == nil || b.memory == nil || bytes <= grantedAnswerBytes {
		return 0
	}
	limit := max(b.memory.limit/2, minSharedAnswerBytes)
	bytes = min(bytes, limit)
	if b.memory.answers.Add(bytes) <= limit {
		b.answers += bytes
	} else {
		b.memory.answers.Add(-bytes)
		bytes, halvings = grantedAnswerBytes, 1 // a halved answer has no parts
	}
	for each := int64(MaxAnswerBytes) >> halvings; each*int64(calls) > bytes && each > smallFragmentBytes; each /= 2 {
		halvings++
	}
	return halvings
}

// releaseAnswers undoes reserveAnswers, once the answers are counted or spilled.
func (b *budget) releaseAnswers() {
	if b != nil && b.answers > 0 {
		b.memory.answers.Add(-b.answers)
		b.answers = 0
	}
}

// smallFragmentBytes bounds the answer of a fragment whose statement has no grant, and its operators' rows.
const smallFragmentBytes = 64 << 10

// A refuser is the Admitter of such a fragment.
type refuser struct{}

func (refuser) FreeBytes() int              { return smallFragmentBytes }
func (refuser) Admit(context.Context) error { return errTooLarge }
func (refuser) TryAdmit() bool              { return false }
