package function

import (
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/types/numeric"
	"github.com/phantomdb/phantomdb/query/value"
)

// An Aggregate is an aggregate function.
type Aggregate struct {
	Name string
	// Args are the kinds of its arguments; Null accepts any. count(*) has none.
	Args []value.Kind
	// Result is the kind of the result, Null for that of the first argument.
	Result value.Kind
	// User is set for the call of an aggregate that CREATE AGGREGATE has made.
	User *UserAggregate

	begin func() State
}

// A State is the state of an aggregate for one group. The caller skips rows with a null argument.
type State interface {
	// Add adds a row.
	Add(args []value.Value) error
	// Result returns the aggregate of the added rows.
	Result() (value.Value, error)
}

// A Removing is a State that supports sliding window frames.
type Removing interface {
	State
	// Remove removes the row that was added first. It returns false if the remaining state cannot be computed. The
	// State is then invalid.
	Remove(args []value.Value) bool
}

// Begin returns the state of an empty group.
func (a *Aggregate) Begin() State {
	if a.User != nil {
		return a.User.Begin((*Scalar).Call)
	}
	return a.begin()
}

// Aggregates returns the overloads of an aggregate, in the order in which they are tried.
func Aggregates(name string) []*Aggregate {
	return aggregates[name]
}

var aggregates = func() map[string][]*Aggregate {
	all := map[string][]*Aggregate{}
	add := func(name string, args []value.Kind, result value.Kind, begin func() State) {
		all[name] = append(all[name], &Aggregate{Name: name, Args: args, Result: result, begin: begin})
	}
	add("count", nil, value.Int8, func() State { return new(count) })
	add("count", kind{value.Null}, value.Int8, func() State { return new(count) })
	for _, k := range (kind{value.Int2, value.Int4}) {
		add("sum", kind{k}, value.Int8, func() State { return new(intSum) })
	}
	for _, k := range (kind{value.Int8, value.Numeric}) {
		add("sum", kind{k}, value.Numeric, func() State { return &decimalSum{} })
	}
	add("sum", kind{value.Money}, value.Money, func() State { return new(moneySum) })
	add("sum", kind{value.Float4}, value.Float4, func() State { return &sequentialSum{} })
	for _, k := range (kind{value.Float8, value.Interval}) {
		add("sum", kind{k}, k, func() State { return &sequentialSum{} })
		add("avg", kind{k}, k, func() State { return &sequentialSum{mean: true} })
	}
	for _, k := range (kind{value.Int2, value.Int4, value.Int8, value.Numeric}) {
		add("avg", kind{k}, value.Numeric, func() State { return &decimalSum{mean: true} })
	}
	// text comes first: untyped literals are texts.
	for _, k := range (kind{text, value.Int2, value.Int4, value.Int8, value.Numeric, value.Float8, value.Date, value.Timestamp, value.Interval, value.TimestampTZ, value.Float4, value.Time, value.Inet, value.Array, value.Enum, value.Char, value.CIText, value.Money, value.TimeTZ}) {
		add("min", kind{k}, value.Null, func() State { return &minMax{sign: -1} })
		add("max", kind{k}, value.Null, func() State { return &minMax{sign: 1} })
	}
	add("bool_and", kind{value.Bool}, value.Bool, func() State { return &minMax{sign: -1} })
	add("bool_or", kind{value.Bool}, value.Bool, func() State { return &minMax{sign: 1} })
	add("any value", kind{value.Null}, value.Null, func() State { return new(anyValue) })
	add("string_agg", kind{text, text}, text, func() State { return &stringAgg{kind: text} })
	add("string_agg", kind{value.Bytea, value.Bytea}, value.Bytea, func() State { return &stringAgg{kind: value.Bytea} })
	add("array_agg", kind{value.Array}, value.Array, func() State { return new(arrayAgg) })
	for name, s := range varianceFunctions {
		for _, k := range (kind{value.Int2, value.Int4, value.Int8, value.Numeric}) {
			add(name, kind{k}, value.Numeric, func() State { return &exactVariance{varianceKind: s} })
		}
		add(name, kind{value.Float8}, value.Float8, func() State { return &floatVariance{varianceKind: s} })
	}
	for name, f := range regressionFunctions {
		add(name, kind{value.Float8, value.Float8}, value.Float8, func() State { return &regression{result: f} })
	}
	add("regr_count", kind{value.Float8, value.Float8}, value.Int8, func() State { return new(count) })
	for name, f := range bitAggregates {
		for _, k := range (kind{value.Int2, value.Int4, value.Int8}) {
			add(name, kind{k}, k, func() State { return &bitwise{combine: f} })
		}
		add(name, kind{value.Bit}, value.Bit, func() State { return &bitwise{combine: f, name: strings.ToUpper(name[len("bit_"):])} })
	}
	for i := range jsonAggregates {
		a := &jsonAggregates[i]
		all[a.Name] = append(all[a.Name], a)
	}
	for _, multi := range multirangeKinds() {
		single, _ := multi.RangeKinds()
		for _, k := range (kind{single, multi}) {
			add("range_agg", kind{k}, multi, func() State { return &rangeAggregate{result: multi} })
			add("range_intersect_agg", kind{k}, k, func() State { return &rangeAggregate{result: k, intersects: true} })
		}
	}
	all["every"] = all["bool_and"]
	return all
}()

type count int64

func (c *count) Add([]value.Value) error {
	*c++
	return nil
}

func (c *count) Remove([]value.Value) bool {
	*c--
	return true
}

func (c *count) Result() (value.Value, error) { return value.NewInt(value.Int8, int64(*c)), nil }

// An intSum sums integers of at most 32 bits in 64 bits. That cannot overflow below 2^32 rows.
type intSum struct{ n, rows int64 }

func (s *intSum) Add(a []value.Value) error {
	s.n += a[0].Int()
	s.rows++
	return nil
}

// Remove subtracts a value that was added earlier, and returns true because that is always possible.
func (s *intSum) Remove(a []value.Value) bool {
	s.n -= a[0].Int()
	s.rows--
	return true
}

func (s *intSum) Result() (value.Value, error) {
	if s.rows == 0 {
		return value.Value{}, nil
	}
	return value.NewInt(value.Int8, s.n), nil
}

// A decimalSum computes sum and avg exactly, so that the result does not depend on the order of the rows.
type decimalSum struct {
	sum  numeric.Number // has the largest scale of a row
	rows int64
	mean bool

	rowsAtScale int64 // rows with that scale
	// recent is the sum of recentRows further rows of one scale, which needs no allocation.
	recent     value.Decimal
	recentRows int64
}

func (s *decimalSum) Add(a []value.Value) error {
	if d := a[0].Decimal(); a[0].Kind() == value.Numeric && !d.Wide() && (s.recentRows == 0 || d.Scale() == s.recent.Scale()) {
		if sum, ok := s.recent.TryAdd(d); ok {
			s.recent = sum
			s.recentRows++
			return nil
		}
	}
	s.add(a[0].Number())
	return nil
}

// addRecent moves the recent rows to the sum.
func (s *decimalSum) addRecent() {
	if s.recentRows == 0 {
		return
	}
	s.add(value.NewDecimal(s.recent).Number())
	s.rows += s.recentRows - 1
	if s.recent.Scale() == s.sum.Scale() {
		s.rowsAtScale += s.recentRows - 1
	}
	s.recent, s.recentRows = value.Decimal{}, 0
}

func (s *decimalSum) Remove(a []value.Value) bool {
	s.addRecent()
	return s.remove(a[0].Number())
}

// add adds a row.
func (s *decimalSum) add(n numeric.Number) {
	if n.Scale() > s.sum.Scale() {
		s.rowsAtScale = 0
	}
	if s.sum = s.sum.Add(n); n.Scale() == s.sum.Scale() {
		s.rowsAtScale++
	}
	s.rows++
}

// remove subtracts a row. It returns false if the remaining sum or its scale is unknown.
func (s *decimalSum) remove(n numeric.Number) bool {
	if !n.IsFinite() {
		return false
	}
	if n.Scale() == s.sum.Scale() {
		if s.rowsAtScale--; s.rowsAtScale == 0 && n.Scale() > 0 {
			return false
		}
	}
	s.sum = s.sum.Sub(n)
	s.rows--
	return true
}

// Result returns the sum or the mean, NULL without rows.
func (s *decimalSum) Result() (value.Value, error) {
	if s.rows == 0 && s.recentRows > 0 && !s.mean {
		return value.NewDecimal(s.recent), nil
	}
	s.addRecent()
	switch {
	case s.rows == 0:
		return value.Value{}, nil
	case s.mean:
		return numericResult(s.sum.Div(numeric.FromInt(s.rows)))
	}
	return value.NewNumber(s.sum)
}

// A sequentialSum computes sum and avg of floats and intervals, in the order of the rows.
type sequentialSum struct {
	sum  value.Value
	rows int64
	mean bool
}

func (s *sequentialSum) Add(a []value.Value) (err error) {
	s.rows++
	if s.rows == 1 {
		s.sum = a[0]
		return nil
	}
	s.sum, err = value.Calculate(value.Add, s.sum, a[0])
	return err
}

// Result returns the sum or the mean, NULL without rows.
func (s *sequentialSum) Result() (value.Value, error) {
	if s.rows == 0 || !s.mean {
		return s.sum, nil
	}
	return value.Calculate(value.Div, s.sum, value.NewFloat(float64(s.rows)))
}

// A minMax keeps the least value, or the greatest if sign is 1.
type minMax struct {
	best value.Value
	sign int
}

func (e *minMax) Add(a []value.Value) error {
	if e.best.IsNull() || value.Compare(a[0], e.best)*e.sign > 0 {
		e.best = a[0]
	}
	return nil
}

func (e *minMax) Result() (value.Value, error) { return e.best, nil }

// An anyValue keeps the value of the first row. Unlike other states it also gets nulls: see plan.AnyValue.
type anyValue struct {
	first  value.Value
	hasRow bool
}

func (s *anyValue) Add(a []value.Value) error {
	if !s.hasRow {
		s.first, s.hasRow = a[0], true
	}
	return nil
}

func (s *anyValue) Result() (value.Value, error) { return s.first, nil }

var bitAggregates = map[string]func(a, b int64) int64{
	"bit_and": func(a, b int64) int64 { return a & b },
	"bit_or":  func(a, b int64) int64 { return a | b },
	"bit_xor": func(a, b int64) int64 { return a ^ b },
}

// A bitwise is one of bitAggregates.
type bitwise struct {
	all     value.Value
	combine func(a, b int64) int64
	name    string // of the operator, for errors about bit strings
}

func (s *bitwise) Add(a []value.Value) (err error) {
	switch {
	case s.all.IsNull():
		s.all = a[0]
	case a[0].Kind().BitString():
		s.all, err = combineBits(s.name, func(x, y byte) byte { return byte(s.combine(int64(x), int64(y))) })(args{s.all, a[0]})
	default:
		s.all = value.NewInt(a[0].Kind(), s.combine(s.all.Int(), a[0].Int()))
	}
	return err
}

func (s *bitwise) Result() (value.Value, error) { return s.all, nil }

// A stringAgg is string_agg: it joins texts with separators.
type stringAgg struct {
	kind value.Kind // text or bytea
	b    strings.Builder
	rows int64
}

// Add appends the text a[0], after the delimiter a[1] unless it is the first. It fails beyond MaxTextBytes.
func (j *stringAgg) Add(a []value.Value) error {
	if j.rows > 0 {
		j.b.WriteString(a[1].Text())
	}
	j.b.WriteString(a[0].Text())
	j.rows++
	if j.b.Len() > MaxTextBytes {
		return errTooLong()
	}
	return nil
}

func (j *stringAgg) Result() (value.Value, error) {
	if j.rows == 0 {
		return value.Value{}, nil
	}
	return value.NewString(j.kind, j.b.String()), nil
}
