package mvcc

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus/codec"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
)

// A Header is the beginning of a command. The operations follow, each appended by one of the functions below.
// A command is applied as a whole or not at all.
type Header struct {
	// Lease is the term of the lease under which the command was evaluated, 0 for any.
	Lease uint64
	// Closed is the new closed timestamp: no later command writes at or below it.
	Closed hlc.Timestamp
	// Reads is a timestamp up to which this leaseholder may have served reads. The next leaseholder, whose timestamp
	// cache lacks them, must not write below it. Zero: no change.
	Reads hlc.Timestamp
	// Writer is the transaction whose versions, intents or Staging record the command writes. The command is refused if
	// the transaction was fenced or is too old. Zero: it writes none of these.
	Writer id.Key
	// TS is the timestamp of the command's versions and intents. Float says that Apply may raise it above the latest
	// version of a counter to which the command adds. The Answer has the new timestamp.
	TS    hlc.Timestamp
	Float bool
	// Lazy permits a store to apply the command without a checkpoint.
	Lazy bool
}

// Limits of keys and values.
const (
	MaxKeyBytes   = meta.MaxKeyBytes
	MaxValueBytes = 8 << 20
)

const commandVersion = 1

const (
	flagFloat = 1 << iota
	flagWriter
	flagReads
	flagLazy
)

// AppendHeader appends the beginning of a command.
func AppendHeader(b []byte, h *Header) []byte {
	flags := byte(0)
	if h.Float {
		flags |= flagFloat
	}
	if !h.Writer.Zero() {
		flags |= flagWriter
	}
	if h.Reads != 0 {
		flags |= flagReads
	}
	if h.Lazy {
		flags |= flagLazy
	}
	b = append(b, commandVersion, flags)
	b = binary.AppendUvarint(b, h.Lease)
	b = binary.BigEndian.AppendUint64(b, uint64(h.Closed))
	b = binary.BigEndian.AppendUint64(b, uint64(h.TS))
	if flags&flagWriter != 0 {
		b = h.Writer.Append(b)
	}
	if flags&flagReads != 0 {
		b = binary.BigEndian.AppendUint64(b, uint64(h.Reads))
	}
	return b
}

// A Kind is the kind of a write.
type Kind byte

// The kinds of writes.
const (
	Put    Kind = 1 + iota // sets a value
	Delete                 // removes the value
	Add                    // adds to a counter
)

func (k Kind) String() string {
	if k < Put || k > Add {
		return fmt.Sprintf("kind %d", byte(k))
	}
	return [...]string{"put", "delete", "add"}[k-Put]
}

// A Write is a write of one key.
type Write struct {
	Key  string
	Kind Kind
	// Value is the value of a Put.
	Value []byte
	// Delta is the addend of an Add. The write is refused if the counter could leave the range from Min to Max,
	// whichever of the existing intents commit.
	Delta, Min, Max int64
}

// Unbounded returns an Add without bounds.
func Unbounded(key string, delta int64) Write {
	return Write{Key: key, Kind: Add, Delta: delta, Min: math.MinInt64, Max: math.MaxInt64}
}

// Operation codes, the first byte of each operation. Their numbers are stored.
const (
	opWrite = 1 + iota
	opIntent
	opResolve
	opPreventIntent
	opRecord
	opDeleteRecord
	opLease
	opFence
	opThreshold
	opProtect
	opUnprotect
	opDependency
	opFill
	opClear
	opProvisional
	opOutcome
	opDiscard
	opDeleteProvisional
	opLockTable
	opReplicateSize
	opRecount
)

// AppendWrite appends an operation to command b that writes a version of the header's writer at the header's
// timestamp. Like the other Append functions it only encodes: the operation takes effect when the command is applied.
func AppendWrite(b []byte, w *Write) []byte { return appendWrite(append(b, opWrite), w) }

// AppendIntent writes an intent of the header's writer, whose anchor is given.
func AppendIntent(b []byte, anchor string, w *Write) []byte {
	return appendWrite(codec.AppendText(append(b, opIntent), anchor), w)
}

// EncodeWrite appends a write in the format that DecodeWrite decodes.
func EncodeWrite(b []byte, w *Write) []byte { return appendWrite(b, w) }

// DecodeWrite decodes a write that EncodeWrite has encoded, and returns the bytes after it. The write's value
// aliases b.
func DecodeWrite(b []byte) (w Write, rest []byte, err error) {
	r := read(b)
	if w = r.write(); r.Bad {
		return w, nil, fmt.Errorf("mvcc: write is %w", errMalformed)
	}
	return w, r.Rest, nil
}

// appendWrite appends the kind, key and operands of a write, without an operation code.
func appendWrite(b []byte, w *Write) []byte {
	b = codec.AppendText(append(b, byte(w.Kind)), w.Key)
	switch w.Kind {
	case Put:
		b = append(binary.AppendUvarint(b, uint64(len(w.Value))), w.Value...)
	case Add:
		for _, v := range []int64{w.Delta, w.Min, w.Max} {
			b = binary.AppendVarint(b, v)
		}
	}
	return b
}

// AppendDependency makes the command depend on a version: it is refused as Missing if the version does not exist.
// A leaseholder uses it to evaluate a command before the one that writes the version is applied. The version
// must be the latest of its key and a Put, because garbage collection could remove any other.
func AppendDependency(b []byte, key string, ts hlc.Timestamp, writer id.Key) []byte {
	return binary.BigEndian.AppendUint64(codec.AppendText(writer.Append(append(b, opDependency)), key), uint64(ts))
}

// AppendResolve resolves a transaction's intent at a key. The intent becomes a version at ts, or is removed
// if ts is zero. If there is no intent, nothing happens.
func AppendResolve(b []byte, txn id.Key, key string, ts hlc.Timestamp) []byte {
	b = codec.AppendText(txn.Append(append(b, opResolve)), key)
	return binary.BigEndian.AppendUint64(b, uint64(ts))
}

// AppendPreventIntent writes a tombstone that keeps a transaction from writing an intent at a key.
func AppendPreventIntent(b []byte, txn id.Key, key string) []byte {
	return codec.AppendText(txn.Append(append(b, opPreventIntent)), key)
}

// AppendRecord creates or replaces the record of a transaction.
func AppendRecord(b []byte, r *Record) []byte { return r.append(append(b, opRecord)) }

// AppendDeleteRecord removes the record of a transaction.
func AppendDeleteRecord(b []byte, txn id.Txn) []byte { return txn.Append(append(b, opDeleteRecord)) }

// AppendLease begins a lease. Later commands that were evaluated under other leases are refused. It is refused as Unleased
// if a lease with a higher term has begun.
func AppendLease(b []byte, term uint64) []byte {
	return binary.AppendUvarint(append(b, opLease), term)
}

// AppendFence refuses all later writes of transactions whose coordinator is the node in this epoch or an
// earlier one.
func AppendFence(b []byte, node, epoch uint64) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(append(b, opFence), node), epoch)
}

// AppendThreshold raises the GC threshold. It is refused as Protected if ts is above a protected timestamp or
// the closed one. The leaseholder must make sure that there is no intent below ts: stores cannot check it,
// because around a split they may still hold intents of the other shard, or lack some.
func AppendThreshold(b []byte, ts hlc.Timestamp) []byte {
	return binary.BigEndian.AppendUint64(append(b, opThreshold), uint64(ts))
}

// AppendProtect keeps the versions that are visible at a timestamp from garbage collection until a deadline, under a name.
// It is refused as Expired if the GC threshold is above the timestamp. The protection replaces an earlier one of that
// name, and holds beyond the deadline until AppendUnprotect removes it.
func AppendProtect(b []byte, name uint64, ts, until hlc.Timestamp) []byte {
	b = binary.AppendUvarint(append(b, opProtect), name)
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(b, uint64(ts)), uint64(until))
}

// AppendUnprotect ends the protection of that name.
func AppendUnprotect(b []byte, name uint64) []byte {
	return binary.AppendUvarint(append(b, opUnprotect), name)
}

// A Verdict is the result of a command.
type Verdict byte

// The verdicts. A command has no effect unless it is Done.
const (
	Done       Verdict = iota
	Malformed          // it cannot be decoded
	Unleased           // it was evaluated under another lease
	TooLow             // its timestamp is closed, or not above a version of a counter; the leaseholder must evaluate it again
	Fenced             // the node of its writer was fenced
	Expired            // its writer, or the timestamp that it asks to protect, is below the GC threshold
	OutOfRange         // a counter could leave its bounds
	NoCounter          // the value to which it adds is not a counter
	Protected          // the data that it would remove may still be needed
	Missing            // the version or the size on which it depends does not exist
	Ended              // its writer has committed or aborted already
)

func (v Verdict) String() string {
	if v > Ended {
		return fmt.Sprintf("verdict %d", byte(v))
	}
	return [...]string{"done", "malformed", "unleased", "too low", "fenced", "expired", "out of range", "no counter", "protected", "missing", "ended"}[v]
}

// An Answer is the result that Apply returns for a command. If TS is not zero, it is the raised timestamp of
// the writes or, for TooLow, a timestamp that a new one must exceed.
type Answer struct {
	Verdict Verdict
	TS      hlc.Timestamp
}

// encode returns the verdict's byte, followed by the timestamp unless that is 0. Without one, the result is a shared slice.
func (a Answer) encode() []byte {
	if a.TS == 0 {
		return verdicts[a.Verdict]
	}
	return binary.BigEndian.AppendUint64([]byte{byte(a.Verdict)}, uint64(a.TS))
}

var verdicts = func() (list [Ended + 1][]byte) {
	for i := range list {
		list[i] = []byte{byte(i)}
	}
	return list
}()

// ParseAnswer decodes an Answer.
func ParseAnswer(b []byte) (Answer, error) {
	switch {
	case len(b) == 1 && b[0] <= byte(Ended):
		return Answer{Verdict: Verdict(b[0])}, nil
	case len(b) == 1+hlc.Size && b[0] <= byte(Ended):
		return Answer{Verdict(b[0]), hlc.Timestamp(binary.BigEndian.Uint64(b[1:]))}, nil
	}
	return Answer{}, fmt.Errorf("mvcc: answer %x is malformed", b[:min(len(b), 16)])
}

var errMalformed = errors.New("malformed")

// A reader decodes the package's formats. After a malformed value Bad is set, and all further values are
// zero.
type reader struct {
	codec.Reader
	recent *recentKeys // may be nil
}

// read returns a reader that decodes b.
func read(b []byte) reader { return reader{Reader: codec.Read(b)} }

func (r *reader) timestamp() hlc.Timestamp { return hlc.Timestamp(r.Uint64()) }

// txnKey reads the id.Key of a transaction. If it is malformed, the reader fails.
func (r *reader) txnKey() id.Key {
	k, rest, err := id.DecodeKey(r.Rest)
	if err != nil {
		r.Fail()
		return id.Key{}
	}
	r.Rest = rest
	return k
}

// txn reads an id.Txn: a transaction's key with its anchor. If it is malformed, the reader fails.
func (r *reader) txn() id.Txn { return id.Txn{Key: r.txnKey(), Anchor: r.repeatedKey()} }

// header reads the header of a command. The reader fails if the version is not commandVersion.
func (r *reader) header() (h Header) {
	if r.Byte() != commandVersion {
		r.Fail()
		return h
	}
	flags := r.Byte()
	h.Lease, h.Closed, h.TS, h.Float = r.Uvarint(), r.timestamp(), r.timestamp(), flags&flagFloat != 0
	h.Lazy = flags&flagLazy != 0
	if flags&flagWriter != 0 {
		h.Writer = r.txnKey()
	}
	if flags&flagReads != 0 {
		h.Reads = r.timestamp()
	}
	return h
}

// write decodes a Write. Its value aliases the input.
func (r *reader) write() Write { return r.operands(Kind(r.Byte()), r.Text(MaxKeyBytes)) }

// operands decodes the rest of a Write.
func (r *reader) operands(kind Kind, key string) Write {
	w := Write{Kind: kind, Key: key}
	switch w.Kind {
	case Put:
		w.Value = r.Bytes(MaxValueBytes)
	case Delete:
	case Add:
		w.Delta, w.Min, w.Max = r.Varint(), r.Varint(), r.Varint()
	default:
		r.Fail()
	}
	return w
}

// CommandTransactions calls visit for the transaction of each intent, provisional block and record that a command would write, with the
// keys that a record lists. Such a transaction may write in other shards too.
func CommandTransactions(command []byte, visit func(txn id.Txn, promised []string)) {
	r := read(command)
	h := r.header()
	var none preparedTables
	for len(r.Rest) > 0 && !r.Bad {
		switch o := r.operation(&none, h.Writer); {
		case r.Bad:
		case o.kind == opIntent, o.kind == opProvisional:
			visit(id.Txn{Key: h.Writer, Anchor: o.anchor}, nil)
		case o.kind == opRecord && o.record.Status != Forwarded:
			visit(o.record.Txn, o.record.Promised)
		}
	}
}
