package pgwire_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
)

// A lockModel predicts what two concurrent sessions at READ COMMITTED answer whose statements name a row of test by its key. A row has one
// writer at a time. A statement that has waited for it continues with the new row.
type lockModel struct {
	*rand.Rand
	rows     map[int]int // committed
	sessions [2]modelSession
	script   []string
	lines    []string
}

type modelSession struct {
	open, failed bool
	own          map[int]*int // rows that it has written; nil: deleted
	locked       map[int]bool
	missed       map[int]bool // keys of rows that it has looked for to write them, and not found
	waits        *modelStatement
}

// A modelStatement is a statement about the row with a key.
type modelStatement struct {
	kind    string
	key, by int
}

func (s *modelStatement) String() string {
	return strings.NewReplacer("KEY", fmt.Sprint(s.key), "BY", fmt.Sprint(s.by)).Replace(map[string]string{
		"read":   "select * from test order by id",
		"lock":   "select value from test where id = KEY for update",
		"add":    "update test set value = value + BY where id = KEY",
		"change": "update test set value = BY where id = KEY and value <> BY returning value",
		"delete": "delete from test where id = KEY",
		"insert": "insert into test values (KEY, BY)",
		"upsert": "insert into test values (KEY, BY) on conflict (id) do update set value = test.value + excluded.value",
	}[s.kind])
}

// randomScript returns a script of two sessions, and the lines that it must print.
func randomScript(r *rand.Rand, steps int) (script, lines []string) {
	m := &lockModel{Rand: r, rows: map[int]int{1: 10, 2: 20, 3: 30}}
	m.say("0", "drop table if exists test; create table test (id int primary key, value int); insert into test values (1, 10), (2, 20), (3, 30)", "DROP TABLE CREATE TABLE INSERT 0 3")
	for len(m.script) < steps {
		if who := m.IntN(2); m.sessions[who].waits == nil {
			m.step(who)
		}
	}
	for _, who := range []int{0, 1, 0} { // one may wait for the other
		if s := &m.sessions[who]; s.open && s.waits == nil {
			m.end(who, true)
		}
	}
	m.say("0", "select * from test order by id", text(m.rows))
	return m.script, m.lines
}

func (m *lockModel) say(who, sql, answer string) {
	m.script, m.lines = append(m.script, who+": "+sql), append(m.lines, who+": "+answer)
}

func text(rows map[int]int) string {
	if len(rows) == 0 {
		return "no rows"
	}
	var list []string
	for _, key := range slices.Sorted(maps.Keys(rows)) {
		list = append(list, fmt.Sprintf("(%d, %d)", key, rows[key]))
	}
	return strings.Join(list, " ")
}

func (m *lockModel) step(who int) {
	s, name := &m.sessions[who], fmt.Sprint(who+1)
	switch {
	case !s.open:
		*s = modelSession{open: true, own: map[int]*int{}, locked: map[int]bool{}, missed: map[int]bool{}}
		m.say(name, "begin isolation level read committed", "BEGIN")
		return
	case s.failed || m.IntN(5) == 0:
		m.end(who, m.IntN(3) > 0)
		return
	}
	st := &modelStatement{[]string{"read", "lock", "add", "add", "change", "delete", "insert", "upsert"}[m.IntN(8)], 1 + m.IntN(4), 1 + m.IntN(9)}
	other := &m.sessions[1-who]
	if v, own := s.own[st.key]; own && v == nil {
		return // PostgreSQL's statements that wait do not find a row that was deleted and inserted again
	}
	_, there := m.rows[st.key]
	if st.kind != "read" && other.missed[st.key] || !there && other.locked[st.key] && st.kind != "insert" && st.kind != "upsert" {
		return // PostgreSQL locks no key without a row
	}
	if st.kind != "read" && other.locked[st.key] {
		if _, writes := other.own[st.key]; other.waits != nil || !writes && st.kind == "insert" {
			return // a deadlock, or a duplicate of a row that is only locked
		}
		s.waits = st
		m.say(name, st.String(), "waits")
		return
	}
	m.say(name, st.String(), m.run(s, st))
	if s.failed { // its locks end at once
		*s = modelSession{open: true, failed: true}
		m.resume(other, 2-who)
	}
}

// resume runs the statement of a session that has waited for the other one.
func (m *lockModel) resume(s *modelSession, number int) {
	if st := s.waits; st != nil {
		s.waits = nil
		m.lines = append(m.lines, fmt.Sprintf("%d: %s", number, m.run(s, st)))
	}
}

// end commits or rolls back a block, after which the other session continues.
func (m *lockModel) end(who int, commit bool) {
	s, other, name := &m.sessions[who], &m.sessions[1-who], fmt.Sprint(who+1)
	if commit && !s.failed {
		for key, v := range s.own {
			if delete(m.rows, key); v != nil {
				m.rows[key] = *v
			}
		}
		m.say(name, "commit", "COMMIT")
	} else {
		m.say(name, map[bool]string{true: "commit", false: "rollback"}[commit], "ROLLBACK")
	}
	*s = modelSession{}
	m.resume(other, 2-who)
}

// run runs a statement whose row no other session has locked, and returns its answer.
func (m *lockModel) run(s *modelSession, st *modelStatement) string {
	seen := s.view(m.rows)
	if st.kind == "read" {
		return text(seen)
	}
	v, there := seen[st.key]
	inserts := st.kind == "insert" || st.kind == "upsert"
	if !inserts && (!there || st.kind == "change" && v == st.by) {
		s.missed[st.key] = true
		return map[string]string{"add": "UPDATE 0", "delete": "DELETE 0", "lock": "no rows", "change": "UPDATE 0"}[st.kind]
	}
	if st.kind == "insert" && there {
		s.failed = true
		return "ERROR 23505"
	}
	s.locked[st.key] = true
	next := v + st.by
	switch st.kind {
	case "lock":
		return fmt.Sprintf("(%d)", v)
	case "delete":
		s.own[st.key] = nil
		return "DELETE 1"
	case "change":
		s.own[st.key] = &st.by
		return fmt.Sprintf("(%d)", st.by)
	}
	s.own[st.key] = &next
	return map[bool]string{true: "INSERT 0 1", false: "UPDATE 1"}[inserts]
}

// view returns the rows that a session sees.
func (s *modelSession) view(committed map[int]int) map[int]int {
	seen := maps.Clone(committed)
	for key, v := range s.own {
		if delete(seen, key); v != nil {
			seen[key] = *v
		}
	}
	return seen
}
