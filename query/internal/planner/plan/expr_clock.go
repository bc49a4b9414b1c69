package plan

import (
	"regexp"

	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// The text of a date or time can be now, today, tomorrow or yesterday, which refer to the start of the transaction. So evaluators
// give that time to the casts that parse such texts.

// HasClock reports whether a type is a date or time, or contains one.
func HasClock(t value.Type) bool {
	return t.Contains(func(k value.Kind) bool { return k.Info().HasClock })
}

// TransactionStart returns now() as a timestamp with time zone.
func TransactionStart() *Expr {
	return inUTC(&Expr{Op: Now, Type: value.Type{Kind: value.Timestamp}}, value.TimestampTZ)
}

// convertsText reports whether e converts a text, or an array of texts.
func convertsText(e *Expr) bool {
	return (e.Op == Cast || e.Op == Assign) && (e.Args[0].Kind() == value.Text || e.Args[0].Type.Element == value.Text)
}

// ParsesTime reports whether e converts text to a type with dates or times. ParseAt evaluates it.
func ParsesTime(e *Expr) bool { return convertsText(e) && HasClock(e.Type) }

// ParsesClockWord reports whether ParsesTime holds for e, and the text may have a word such as today.
func ParsesClockWord(e *Expr) bool { return ParsesTime(e) && mentionsClock(e.Args[0]) }

// ParseAt evaluates a conversion for which ParsesTime holds. In a time zone other than UTC it has a second operand, the local time,
// which replaces now.
func ParseAt(e *Expr, args []value.Value, now value.Value) (value.Value, error) {
	if args[0].IsNull() {
		return args[0], nil
	}
	if len(args) > 1 {
		now = args[1]
	}
	return value.ParseIn(args[0].String(), e.Type, value.Locale{Now: now.Int()})
}

var clockWords = regexp.MustCompile(`(?i)now|today|tomorrow|yesterday`)

// mentionsClock reports whether a text, or an array of texts, may have a word such as today.
func mentionsClock(text *Expr) bool {
	return text.Op != Constant || clockWords.MatchString(text.Value.Text())
}

// parseInLocale returns a call that converts a text, or an array of texts, to type t in a locale. Only this node can evaluate it.
func parseInLocale(text *Expr, t value.Type, locale value.Locale) *Expr {
	args, argKinds := []*Expr{text}, kinds{text.Kind()}
	if HasClock(t) && mentionsClock(text) {
		args, argKinds = append(args, TransactionStart()), append(argKinds, value.TimestampTZ)
	}
	f := function.Local(function.Scalar{Name: t.String() + " of text", Args: argKinds, Result: t.Kind}, func(a []value.Value) (value.Value, error) {
		in := locale
		if len(a) > 1 {
			in.Now = a[1].Int()
		}
		return value.ParseIn(a[0].String(), t, in)
	})
	return &Expr{Op: Call, Type: t, Func: f, Args: args, At: text.At}
}

// hasTimeTZ reports whether a type is a time with time zone, or contains one. A value that names no zone gets that of the session.
func hasTimeTZ(t value.Type) bool {
	return t.Contains(func(k value.Kind) bool { return k == value.TimeTZ })
}
