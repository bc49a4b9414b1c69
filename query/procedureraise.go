package query

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/plpgsql"
	"github.com/phantomdb/phantomdb/query/sqlstate"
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

// The levels of RAISE, as PostgreSQL numbers them.
const (
	raiseInfo      = 17
	raiseWarning   = 19
	raiseException = 21
)

// raise runs RAISE. At level EXCEPTION it returns the error; at INFO, NOTICE and WARNING it sends a notice. Without
// parameters it returns the error that the handler has caught.
func (f *frame) raise(ctx context.Context, s *plpgsql.Statement) error {
	if s.Message == "" && s.Condition == "" && len(s.Options) == 0 {
		if f.caught == nil {
			return sqlstate.New(sqlstate.NotInPrerequisiteState, "RAISE without parameters cannot be used outside an exception handler")
		}
		return f.caught
	}
	message, err := f.raisedMessage(ctx, s)
	if err != nil {
		return err
	}
	e := sqlstate.New(sqlstate.RaiseException, "%s", message)
	if s.Condition != "" {
		if e.Code, err = conditionCode(s.Condition); err != nil {
			return err
		}
	}
	for _, o := range s.Options {
		v, err := f.eval(ctx, o.Of.Expr.Text)
		if err != nil {
			return err
		}
		switch text := v.v.String(); o.Of.Kind {
		case 0:
			if e.Code, err = conditionCode(text); err != nil {
				return err
			}
		case 1:
			e.Message = text
		case 2:
			e.Detail = text
		case 3:
			e.Hint = text
		default:
			return sqlstate.New(sqlstate.FeatureNotSupported, "this option of RAISE is not supported")
		}
	}
	if e.Message == "" {
		e.Message = s.Condition
	}
	switch {
	case s.Level >= raiseException:
		return e
	case s.Level >= raiseWarning:
		e.Code = sqlstate.Warning
	case s.Level < raiseInfo: // DEBUG and LOG, which clients do not get by default
		return nil
	default:
		e.Code = sqlstate.Success
	}
	f.host.notice(e)
	return nil
}

// raisedMessage puts the parameters of RAISE into its message.
func (f *frame) raisedMessage(ctx context.Context, s *plpgsql.Statement) (string, error) {
	var b strings.Builder
	n := 0
	for i := 0; i < len(s.Message); i++ {
		switch {
		case s.Message[i] != '%':
			b.WriteByte(s.Message[i])
		case strings.HasPrefix(s.Message[i:], "%%"):
			b.WriteByte('%')
			i++
		default:
			v, err := f.eval(ctx, s.Params[n].Text) // the parser has counted them
			if err != nil {
				return "", err
			}
			if n++; v.v.IsNull() {
				b.WriteString("<NULL>")
			} else {
				b.WriteString(v.v.String())
			}
		}
	}
	return b.String(), nil
}

// conditionCode returns the code of a condition or an ERRCODE.
func conditionCode(name string) (sqlstate.Code, error) {
	if codes := plpgsql.ConditionCodes(name); len(codes) > 0 {
		return codes[0], nil
	}
	return "", sqlstate.New(sqlstate.UndefinedObject, "unrecognized exception condition %q", name)
}

// withProcedureContext adds the text of a procedure's statement to its error as context. It removes the position, which
// is not one in the client's statement.
func withProcedureContext(err error, sql string) error {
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
