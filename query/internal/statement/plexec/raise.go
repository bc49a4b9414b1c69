package plexec

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/plpgsql"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// catches reports whether a condition of an EXCEPTION clause matches an error code. A condition whose code ends in 000
// matches its whole class. No condition matches a cancellation, a serialization failure or a shutdown.
func catches(condition string, code sqlstate.Code) bool {
	switch code {
	case sqlstate.QueryCanceled, sqlstate.SerializationFailure, sqlstate.AdminShutdown:
		return false
	}
	if condition == "others" {
		return code != sqlstate.AssertFailure
	}
	return slices.ContainsFunc(plpgsql.ConditionCodes(condition), func(c sqlstate.Code) bool {
		return c == code || c[2:] == "000" && strings.HasPrefix(string(code), string(c[:2]))
	})
}

// noActiveHandler is the error of a statement that needs a caught error.
const noActiveHandler sqlstate.Code = "0Z002"

// raise runs RAISE. At level EXCEPTION it returns the error; at INFO, NOTICE and WARNING it sends a notice. Without
// parameters it returns the error that the handler has caught.
func (f *frame) raise(ctx context.Context, s *plpgsql.Raise) error {
	if s.Level == "" {
		return cmp.Or(f.caught, error(sqlstate.New(noActiveHandler, "RAISE without parameters cannot be used outside an exception handler")))
	}
	options, err := f.raisedOptions(ctx, s)
	if err != nil {
		return err
	}
	code := map[string]sqlstate.Code{"exception": sqlstate.RaiseException, "warning": sqlstate.Warning, "notice": sqlstate.Success, "info": sqlstate.Success}[s.Level]
	condition, given := options["errcode"]
	if given {
		if code, err = conditionCode(condition); err != nil {
			return err
		}
	}
	message, given := options["message"]
	if !given {
		message = cmp.Or(condition, string(code))
	}
	e := sqlstate.New(code, "%s", message).With(options["detail"], options["hint"])
	e.Schema, e.Table, e.Column, e.Constraint = options["schema"], options["table"], options["column"], options["constraint"]
	if s.Level == "exception" {
		return e
	}
	e.Severity = strings.ToUpper(s.Level)
	f.host.Notice(e)
	return nil
}

// raisedOptions evaluates the options of RAISE, and adds its condition and its format as the options errcode and message.
func (f *frame) raisedOptions(ctx context.Context, s *plpgsql.Raise) (options map[string]string, err error) {
	options = map[string]string{}
	if s.Condition != "" {
		options["errcode"] = s.Condition
	}
	if s.Format != nil {
		if options["message"], err = f.raisedMessage(ctx, *s.Format, s.Arguments); err != nil {
			return nil, err
		}
	}
	for _, o := range s.Options {
		text, isNull, err := f.evalText(ctx, o.Value)
		switch _, given := options[o.Name]; {
		case err != nil:
			return nil, err
		case isNull:
			return nil, sqlstate.New(sqlstate.NullNotAllowed, "RAISE statement option cannot be null")
		case given:
			return nil, sqlstate.New(sqlstate.SyntaxError, "RAISE option already specified: %s", strings.ToUpper(o.Name))
		case o.Name == "datatype":
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "DATATYPE of RAISE is not supported")
		}
		options[o.Name] = text
	}
	return options, nil
}

// evalText evaluates an expression, and returns its value as a string.
func (f *frame) evalText(ctx context.Context, e *plpgsql.Expr) (text string, isNull bool, err error) {
	v, err := f.eval(ctx, e)
	switch {
	case err != nil:
	case plan.HasTextStyle(v.Type) || v.Type.Kind == value.Array || v.Type.OID != 0: // their text forms depend on the session or the catalog
		v, err = f.convert(ctx, v, value.Type{Kind: value.Text})
	case v.Type.Fixed:
		return fmt.Sprintf("%-*s", v.Type.Size, v.Value.Text()), v.Value.IsNull(), nil
	}
	return v.Value.String(), v.Value.IsNull(), err
}

// raisedMessage puts the arguments of RAISE into its format. The parser has counted them.
func (f *frame) raisedMessage(ctx context.Context, format string, args []*plpgsql.Expr) (string, error) {
	var b strings.Builder
	for i := 0; i < len(format); i++ {
		switch {
		case format[i] != '%':
			b.WriteByte(format[i])
		case strings.HasPrefix(format[i:], "%%"):
			b.WriteByte('%')
			i++
		default:
			text, isNull, err := f.evalText(ctx, args[0])
			if err != nil {
				return "", err
			}
			if args = args[1:]; isNull {
				text = "<NULL>"
			}
			b.WriteString(text)
		}
	}
	return b.String(), nil
}

// assert runs ASSERT.
func (f *frame) assert(ctx context.Context, s *plpgsql.Assert) error {
	holds, err := f.evalCondition(ctx, s.Condition)
	if holds || err != nil {
		return err
	}
	message, isNull := "", true
	if s.Message != nil {
		if message, isNull, err = f.evalText(ctx, s.Message); err != nil {
			return err
		}
	}
	if isNull {
		message = "assertion failed"
	}
	return sqlstate.New(sqlstate.AssertFailure, "%s", message)
}

// getDiagnostics runs GET DIAGNOSTICS.
func (f *frame) getDiagnostics(ctx context.Context, s *plpgsql.Diagnostics) error {
	if s.Stacked && f.caught == nil {
		return sqlstate.New(noActiveHandler, "GET STACKED DIAGNOSTICS cannot be used outside an exception handler")
	}
	items := map[string]TypedValue{"row_count": {value.NewInt(value.Int8, int64(f.rowCount)), value.Type{Kind: value.Int8}}}
	if s.Stacked {
		e := new(sqlstate.Error)
		errors.As(f.caught, &e)
		items = map[string]TypedValue{
			"returned_sqlstate": textValue(string(sqlstate.Of(f.caught))), "message_text": textValue(sqlstate.MessageOf(f.caught)),
			"pg_exception_detail": textValue(e.Detail), "pg_exception_hint": textValue(e.Hint), "pg_exception_context": textValue(e.Context),
			"schema_name": textValue(e.Schema), "table_name": textValue(e.Table), "column_name": textValue(e.Column), "constraint_name": textValue(e.Constraint),
		}
	}
	for _, item := range s.Items {
		v, ok := items[item.Name]
		if !ok {
			return sqlstate.New(sqlstate.FeatureNotSupported, "GET DIAGNOSTICS of %s is not supported", strings.ToUpper(item.Name))
		}
		if err := f.assign(ctx, item.Target, v); err != nil {
			return err
		}
	}
	return nil
}

// conditionCode returns the code of a condition or an ERRCODE.
func conditionCode(name string) (sqlstate.Code, error) {
	if codes := plpgsql.ConditionCodes(name); len(codes) > 0 {
		return codes[0], nil
	}
	return "", sqlstate.New(sqlstate.UndefinedObject, "unrecognized exception condition %q", name)
}

// WithContext adds the text of a procedure's statement to its error as context. It removes the position, which
// is not one in the client's statement.
func WithContext(err error, sql string) error {
	var known *sqlstate.Error
	if !errors.As(err, &known) || known.Position == 0 && known.Context != "" {
		return err
	}
	e := *known
	if e.Position = 0; e.Context == "" {
		e.Context = fmt.Sprintf("SQL statement %q", strings.TrimSpace(sql))
	}
	return &e
}
