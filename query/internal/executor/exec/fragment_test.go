package exec

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// FuzzRequest parses arbitrary bytes. Encoding a valid request again gives the same bytes.
func FuzzRequest(f *testing.F) {
	full := request{
		name: 7, fragment: []byte("code"), params: []value.Value{value.NewText("a"), {}}, now: value.NewTimestamp(5), bucket: 3,
		inputs: [][]byte{{1, 2}, {}}, report: true, keys: []span{{"a", "a\x00", 3}, {"b", "c", 3}},
	}
	none := request{now: value.NewTimestamp(-5), keys: []span{}}
	f.Add(full.append(nil))
	f.Add(none.append(nil))
	f.Add((&request{now: value.NewTimestamp(0)}).append(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		var q, again request
		if q.parse(b) != nil {
			return
		}
		once := q.append(nil)
		require.NoError(t, again.parse(once))
		require.Equal(t, once, again.append(nil))
	})
}

// A truncated request and one with trailing bytes are refused.
func TestMalformedRequests(t *testing.T) {
	q := request{name: 7, fragment: []byte("code"), now: value.NewTimestamp(5), inputs: [][]byte{{1, 2}}, keys: []span{{"a", "a\x00", 0}, {"b", "c", 0}}}
	b := q.append(nil)
	var got request
	require.NoError(t, got.parse(b))
	require.Equal(t, q.keys, got.keys)
	for n := range b {
		require.Error(t, new(request).parse(b[:n]), n)
	}
	require.Error(t, new(request).parse(append(b, 0)))
}

// While one query has reserved the memory for answers, the buckets of another may only answer what its grant covers.
func TestAnswersOfConcurrentQueriesAreShorter(t *testing.T) {
	const buckets = 8
	text := plan.TextConstant(strings.Repeat("x", grantedAnswerBytes/buckets+1))
	f := fragment{&plan.Values{Columns: []plan.ID{1}, Rows: [][]*plan.Expr{{text}}, Types: []value.Type{text.Type}}, []plan.ID{1}}
	code, err := f.encode()
	require.NoError(t, err)
	m, server := NewMemory(1<<20), NewServer(nil, new(sqlstate.Defects))
	own, other := &budget{memory: m}, &budget{memory: m}
	ask := func() byte {
		q := request{name: fragmentName(code), fragment: code, now: value.NewTimestamp(0), halvings: own.reserveAnswers(buckets, false)}
		defer own.releaseAnswers()
		answer, err := server.Answer(t.Context(), nil, q.append(nil))
		require.NoError(t, err)
		return answer[0]
	}
	require.EqualValues(t, answerRows, ask())
	require.Zero(t, other.reserveAnswers(1, true))
	require.EqualValues(t, answerTooLarge, ask())
	other.releaseAnswers()
	require.EqualValues(t, answerRows, ask())
}
