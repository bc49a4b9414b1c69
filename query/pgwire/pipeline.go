package pgwire

import (
	"bytes"
	"context"
	"encoding/binary"
	"slices"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/value"
)

// A pipeline whose Sync has arrived can run at another node as a whole. At its first Execute the connection looks ahead, and shows the
// session the remaining statements. The messages are then handled as always, but the session already has their results. The transaction may
// have committed by then, so the look ahead must have met each error that handling them could.

// maxPipelineBytes bounds the messages that a connection buffers to find the end of a pipeline.
const maxPipelineBytes = 256 << 10

// A nonblocker is a connection whose reads can fail with os.ErrDeadlineExceeded instead of waiting. TLS survives that error.
type nonblocker interface{ SetNonblock(on bool) }

// forwardPipeline offers the session the pipeline that begins with the portal first, if all of it has arrived.
func (c *conn) forwardPipeline(ctx context.Context, first *portal) {
	messages, executes := c.bufferPipeline()
	if executes == 0 || !isEncodable(first.Prepared, first.formats) {
		return
	}
	ahead := lookahead{c: c, rest: messages}
	forwarded := c.session.ForwardPipeline(ctx, 1+executes, func(yield func(*query.Prepared, []value.Value) bool) {
		for p, args := first.Prepared, first.args; yield(p, args) && len(ahead.rest) > 0; {
			p, args = ahead.nextStatement(ctx)
		}
	})
	if forwarded {
		c.parsedAhead = ahead.parsed
	}
}

// bufferPipeline returns the messages before the next Sync, and how many of them are Execute. That is 0 if the Sync has not arrived: it
// reads what the client has sent, but never waits for more.
func (c *conn) bufferPipeline() (messages []byte, executes int) {
	for length := 0; ; {
		buffered := c.in.buf[c.in.begin:c.in.end]
		kind, _, rest, ok := cutMessage(buffered[length:])
		switch {
		case !ok && (len(buffered) >= maxPipelineBytes || !c.readArrived()):
			return nil, 0
		case !ok:
			continue
		case kind == 'S':
			return buffered[:length], executes
		case kind == 'E':
			executes++
		case kind != 'B' && kind != 'D' && kind != 'P':
			return nil, 0
		}
		length = len(buffered) - len(rest)
	}
}

// readArrived adds bytes that have arrived to the buffer, and reports whether there were any. The next read meets any error again.
func (c *conn) readArrived() bool {
	conn, ok := c.net.(nonblocker)
	if !ok {
		return false
	}
	conn.SetNonblock(true)
	defer conn.SetNonblock(false)
	return c.in.readOnce()
}

// cutMessage returns the first message of b. ok is false if it is incomplete or its length is invalid.
func cutMessage(b []byte) (kind byte, body, rest []byte, ok bool) {
	if len(b) < 5 {
		return 0, nil, nil, false
	}
	end := int64(binary.BigEndian.Uint32(b[1:])) + 1
	if end < 5 || end > int64(len(b)) {
		return 0, nil, nil, false
	}
	return b[0], b[5:end], b[end:], true
}

// A lookahead decodes the messages of a pipeline without changing the connection or the session.
type lookahead struct {
	c      *conn
	rest   []byte
	bind   bindMessage
	parsed []*query.Prepared // of its Parse messages, with their names
	names  []string
}

// nextStatement decodes the messages up to an Execute: perhaps Parse, then Bind of the unnamed portal, and Describe of either. It returns
// nil if they are others or would fail.
func (l *lookahead) nextStatement(ctx context.Context) (p *query.Prepared, args []value.Value) {
	parsed := len(l.parsed)
	if body, ok := l.take('P'); ok && !l.parse(ctx, body) {
		return nil, nil
	}
	described, describes := l.take('D')
	body, ok := l.take('B')
	if !ok || l.bind.decode(body) != nil || len(l.bind.portal) > 0 || describes && string(described) != "S"+string(l.bind.statement)+"\x00" {
		return nil, nil
	}
	p = l.statement(l.bind.statement)
	if p == nil || len(l.parsed) > parsed && p != l.parsed[parsed] || l.bind.checkCounts(p) != nil || !isEncodable(p, l.bind.results) {
		return nil, nil
	}
	args, err := l.c.appendArguments(nil, &l.bind, p)
	if described, describes = l.take('D'); err != nil || describes && string(described) != "P\x00" {
		return nil, nil
	}
	if body, _ = l.take('E'); !bytes.Equal(body, []byte{0, 0, 0, 0, 0}) { // the unnamed portal, and all its rows
		return nil, nil
	}
	return p, args
}

// take returns the body of the next message if that is of a kind.
func (l *lookahead) take(kind byte) (body []byte, ok bool) {
	next, body, rest, ok := cutMessage(l.rest)
	if !ok || next != kind || len(body) > l.c.in.maxBytes {
		return nil, false
	}
	l.rest = rest
	return body, true
}

// parse prepares the statement of a Parse message, and reports whether that has succeeded.
func (l *lookahead) parse(ctx context.Context, body []byte) bool {
	var m pgproto3.Parse
	if m.Decode(body) != nil || l.c.session.CheckPreparedName(m.Name) != nil || m.Name != "" && slices.Contains(l.names, m.Name) {
		return false
	}
	p, err := l.c.prepare(ctx, &m)
	l.parsed, l.names = append(l.parsed, p), append(l.names, m.Name)
	return err == nil
}

// statement returns the statement that will have a name, nil if there is none.
func (l *lookahead) statement(name []byte) *query.Prepared {
	for i, parsed := range slices.Backward(l.names) {
		if parsed == string(name) {
			return l.parsed[i]
		}
	}
	return l.c.session.FindPrepared(name)
}

// isEncodable reports whether all rows of a statement can be sent in some formats.
func isEncodable(p *query.Prepared, formats []int16) bool {
	for i := range p.Columns {
		if formatCode(formats, i) != formatText && p.Columns[i].Type.Contains(func(k value.Kind) bool { return k == value.TSQuery }) {
			return false
		}
	}
	return true
}
