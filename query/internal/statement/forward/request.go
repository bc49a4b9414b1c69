package forward

import (
	"encoding/binary"
	"fmt"
	"time"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/state/sequence"
	"github.com/phantomdb/phantomdb/query/internal/state/settings"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// MaxRequestBytes bounds an encoded Request. Larger work gains little from a saved round trip.
const MaxRequestBytes = 1 << 20

// A Request is forwarded work with all that it needs of its session. The other node keeps nothing between requests, so none can find it
// out of date, and none costs a second round trip.
type Request struct {
	Caller    Caller
	Clock     time.Time // of the origin
	Settings  settings.State
	Sequences sequence.History
	// Loan is the ID of the sequence.Loan of the work, and Spare are its numbers so far.
	Loan  uint64
	Spare []sequence.Spare
	// FirstRowID is the result of runner.Runner.LendRowIDs, unless the work only reads.
	FirstRowID int64
	// OnlyReads asks for Reply.SavedRounds.
	OnlyReads bool
	// Steps are the statements. Several share one transaction.
	Steps []Step
}

// A Caller identifies the session of a Request.
type Caller struct {
	Origin  txn.NodeID
	Session uint64 // see advisory.Locks.SessionID
	// Login is the OID of the role that has logged in.
	Login, DatabaseID uint32
	// These say how recent the origin's list of databases and its statistics are.
	DirectoryVersion, StatisticsEpoch uint64
	// These are as in query.Client.
	User, Database, Address, ServerAddress string
	Backend                                uint32
	ClientPort, ServerPort, MaxConnections int
	// TakesNotices is false if warnings are errors.
	TakesNotices bool
	// Level and ReadCommitted are the origin's options that decide the default isolation level.
	Level         txn.Level
	ReadCommitted bool
}

// A Step is a statement of a Request.
type Step struct {
	SQL  string
	Args []value.Value
	// Control is the statement if it is BEGIN or COMMIT, so that it is not parsed again.
	Control *pgquery.TransactionStmt
	// A prepared statement has the types that its client has declared, and the columns that the client expects.
	IsPrepared bool
	Declared   []value.Type
	Columns    []plan.Output
}

// Encode encodes the request.
func (q *Request) Encode() ([]byte, error) {
	c := &q.Caller
	b := appendNumbers(make([]byte, 0, 256+128*len(q.Steps)), uint64(c.Origin), c.Session, uint64(c.Login), uint64(c.DatabaseID), c.DirectoryVersion,
		c.StatisticsEpoch, uint64(c.Backend), uint64(c.ClientPort), uint64(c.ServerPort), uint64(c.MaxConnections), uint64(c.Level))
	b = codec.AppendBool(codec.AppendBool(appendTexts(b, c.User, c.Database, c.Address, c.ServerAddress), c.TakesNotices), c.ReadCommitted)
	b = q.Sequences.Append(q.Settings.Append(binary.AppendVarint(b, q.Clock.UnixMicro())))
	b = appendList(binary.AppendUvarint(b, q.Loan), q.Spare, appendSpare)
	b = binary.AppendUvarint(codec.AppendBool(binary.AppendVarint(b, q.FirstRowID), q.OnlyReads), uint64(len(q.Steps)))
	for i := range q.Steps {
		s := &q.Steps[i]
		control, err := proto.Marshal(s.Control)
		if err != nil {
			return nil, err
		}
		b = codec.AppendBool(codec.AppendBytes(appendList(codec.AppendText(b, s.SQL), s.Args, appendValue), control), s.IsPrepared)
		b = appendList(appendList(b, s.Declared, appendType), s.Columns, appendColumn)
	}
	if len(b) > MaxRequestBytes {
		return nil, fmt.Errorf("forward: request of %d bytes, expected at most %d", len(b), MaxRequestBytes)
	}
	return b, nil
}

// ParseRequest decodes a request. The result does not alias b.
func ParseRequest(b []byte) (*Request, error) {
	r, q := &reader{codec.Read(b)}, new(Request)
	q.Caller = Caller{
		Origin: txn.NodeID(r.Uvarint()), Session: r.Uvarint(), Login: uint32(r.Uvarint()), DatabaseID: uint32(r.Uvarint()), DirectoryVersion: r.Uvarint(),
		StatisticsEpoch: r.Uvarint(), Backend: uint32(r.Uvarint()), ClientPort: int(r.Uvarint()), ServerPort: int(r.Uvarint()), MaxConnections: int(r.Uvarint()), Level: txn.Level(r.Uvarint()),
		User: r.text(), Database: r.text(), Address: r.text(), ServerAddress: r.text(), TakesNotices: r.Bool(), ReadCommitted: r.Bool(),
	}
	q.Clock = time.UnixMicro(r.Varint())
	q.Settings = settings.ReadState(&r.Reader)
	q.Sequences = sequence.ReadHistory(&r.Reader)
	q.Loan, q.Spare = r.Uvarint(), readList(r, (*reader).spare)
	q.FirstRowID, q.OnlyReads = r.Varint(), r.Bool()
	if q.Steps = readList(r, (*reader).step); len(q.Steps) == 0 {
		r.Fail()
	}
	if err := r.End(); err != nil {
		return nil, fmt.Errorf("forward: request is %w", err)
	}
	return q, nil
}

func (r *reader) step() Step {
	s := Step{SQL: r.text(), Args: readList(r, (*reader).value)}
	if control := r.Bytes(len(r.Rest)); len(control) > 0 {
		if s.Control = new(pgquery.TransactionStmt); proto.Unmarshal(control, s.Control) != nil {
			r.Fail()
		}
	}
	s.IsPrepared, s.Declared, s.Columns = r.Bool(), readList(r, (*reader).valueType), readList(r, (*reader).column)
	return s
}

func appendSpare(b []byte, s sequence.Spare) []byte {
	b = appendList(binary.AppendVarint(b, s.Sequence), s.Numbers, binary.AppendVarint)
	return appendNumbers(b, uint64(s.Taken), uint64(s.Expires), uint64(s.Read))
}

func (r *reader) spare() sequence.Spare {
	return sequence.Spare{
		Sequence: r.Varint(), Numbers: readList(r, (*reader).Varint),
		Taken: hlc.Timestamp(r.Uvarint()), Expires: hlc.Timestamp(r.Uvarint()), Read: hlc.Timestamp(r.Uvarint()),
	}
}
