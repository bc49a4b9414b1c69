package replay

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqllex"
	"github.com/phantomdb/phantomdb/harness/internal/read/serverlog"
)

// A replay must commit what the logged clients committed, and nothing else. A statement that failed in the log may succeed now, as after
// a conflict, and its client has probably sent it again. The statements of a pipeline share a transaction that has no BEGIN.

var (
	beginStatement    = &serverlog.Statement{SQL: "BEGIN"}
	commitStatement   = &serverlog.Statement{SQL: "COMMIT"}
	rollbackStatement = &serverlog.Statement{SQL: "ROLLBACK"}
	// abortStatement leaves a transaction as an error does, so that ROLLBACK TO can still save it.
	abortStatement = &serverlog.Statement{SQL: "SELECT 'this statement failed in the log'::integer"}
)

// A statementRole is what the rest of the log says about a statement.
type statementRole struct {
	failed bool
	// opens and closes are true for the first and the last of several statements that share a transaction without BEGIN.
	opens, closes bool
}

// noteTransaction records the transaction of the session's next statement.
func (s *recordedSession) noteTransaction(e *serverlog.Entry) {
	if e.Transaction == "" || e.Transaction != s.lastTransaction {
		word := serverlog.FirstWord(e.Statement.SQL)
		s.lastTransaction, s.transactionStart = e.Transaction, s.statements
		s.isImplicit = e.Statement.IsExtended && word != "begin" && word != "start"
		return
	}
	if s.isImplicit {
		s.change(s.transactionStart, func(r *statementRole) { r.opens = true })
		s.change(s.statements-1, func(r *statementRole) { r.closes = false })
		s.change(s.statements, func(r *statementRole) { r.closes = true })
	}
}

// change changes the role of a statement. Most have the zero role, which is not stored.
func (s *recordedSession) change(statement int, set func(*statementRole)) {
	r := s.roles[statement]
	if set(&r); r == (statementRole{}) {
		delete(s.roles, statement)
	} else {
		s.roles[statement] = r
	}
}

// runAsLogged runs a statement so that its transaction ends as it did in the log.
func (s *replayedSession) runAsLogged(ctx context.Context, st *serverlog.Statement, role statementRole) error {
	if role == (statementRole{}) {
		return s.runStatement(ctx, st, false)
	}
	word := serverlog.FirstWord(st.SQL)
	isSingle := !strings.Contains(strings.TrimRight(sqllex.WithoutLiterals(st.SQL), "; \t\r\n"), ";") || st.IsExtended
	if role.failed && isSingle && (word == "commit" || word == "end") {
		s.hasOwnBlock = false
		return s.runStatement(ctx, rollbackStatement, false)
	}
	isAlone := role.failed && isSingle && s.status() == 'I' && slices.Contains([]string{"select", "insert", "update", "delete", "merge", "with"}, word)
	var err error
	if (role.opens || isAlone) && s.status() == 'I' && !s.isLost {
		err = s.runStatement(ctx, beginStatement, false)
		s.hasOwnBlock = err == nil
	}
	if err == nil {
		err = s.runStatement(ctx, st, role.failed)
	}
	if role.failed && s.status() == 'T' {
		_ = s.send(ctx, abortStatement, nil)
		s.transaction, s.isPartial = nil, true
	}
	if s.hasOwnBlock && (role.closes || isAlone && !role.opens) {
		if s.hasOwnBlock = false; s.status() != 'I' || s.isLost {
			err = cmp.Or(err, s.runStatement(ctx, commitStatement, false))
		}
	}
	return err
}

// status returns the transaction status of the connection: I, T or E. Without a connection it is I.
func (s *replayedSession) status() byte {
	if s.conn == nil || s.conn.IsClosed() {
		return 'I'
	}
	return s.conn.TxStatus()
}
