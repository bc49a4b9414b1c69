package regex

import (
	"strings"
	"unicode/utf8"
)

// dissect records in m.groups what the groups of n capture between begin and end, a text that the automaton of n accepts. It
// returns false if the back references of n cannot be satisfied.
func (m *matcher) dissect(n *node, begin, end int) bool {
	if n.traits&(captures|references) == 0 {
		return true
	}
	if !m.spend(1) {
		return false
	}
	switch n.op {
	case opSequence:
		return m.dissectSequence(n.children[0], n.children[1], begin, end)
	case opChoice:
		for _, child := range n.children {
			if m.matchesExactly(child, begin, end) && m.dissect(child, begin, end) {
				return true
			}
		}
		return false
	case opRepeat:
		return m.dissectRepeat(n, begin, end)
	case opReference:
		return m.repeatsGroup(n, m.text[begin:end])
	}
	ok := m.dissect(n.children[0], begin, end)
	if ok {
		m.groups[2*n.group], m.groups[2*n.group+1] = begin, end
	}
	return ok
}

// dissectSequence divides a text between two nodes, at the offset that left prefers among those that work.
func (m *matcher) dissectSequence(left, right *node, begin, end int) bool {
	c := choice{low: begin, high: end, shortest: left.traits&shortest != 0}
	if mid := m.fixedDivision(left, right, begin, end); mid >= 0 {
		return m.dissectBoth(left, right, begin, mid, end)
	}
	c.among = m.beginnings(right, 0, begin, end)
	for mid := m.chooseEnd(left, begin, c); mid >= 0; mid = m.chooseEnd(left, begin, c) {
		if m.dissectBoth(left, right, begin, mid, end) {
			return true
		}
		if c.exclude(mid); !m.spend(backtrackSteps) {
			break
		}
	}
	return false
}

// fixedDivision returns the offset between two nodes if one of them has a fixed width, and otherwise -1.
func (m *matcher) fixedDivision(left, right *node, begin, end int) int {
	m.poller.Spend(max(left.pattern.width, right.pattern.width, 0))
	switch {
	case left.pattern.width >= 0:
		for range left.pattern.width {
			begin = nextRune(m.text, begin)
		}
		return begin
	case right.pattern.width >= 0:
		for range right.pattern.width {
			_, size := utf8.DecodeLastRuneInString(m.text[:end])
			end -= size
		}
		return end
	}
	return -1
}

// dissectBoth dissects two nodes that meet at mid. If it fails, neither has captured anything.
func (m *matcher) dissectBoth(left, right *node, begin, mid, end int) bool {
	if m.dissect(left, begin, mid) && m.dissect(right, mid, end) {
		return true
	}
	m.forgetGroups(left)
	return false
}

// forgetGroups undoes the captures of a node.
func (m *matcher) forgetGroups(n *node) {
	if n.traits&captures == 0 {
		return
	}
	m.poller.Spend(1)
	if n.op == opGroup {
		m.groups[2*n.group], m.groups[2*n.group+1] = -1, -1
	}
	for _, child := range n.children {
		m.forgetGroups(child)
	}
}

// dissectRepeat divides a text into iterations, each of the length that the operand prefers. Its groups capture in the last.
func (m *matcher) dissectRepeat(n *node, begin, end int) bool {
	child := n.children[0]
	optional := n.min == 0 && begin == end
	if optional && child.traits&shortest != 0 {
		return true
	}
	type attempt struct{ count, begin int }
	failed := map[attempt]bool{} // keeps the search polynomial
	key := func(count, at int) attempt {
		if n.max == unbounded {
			count = min(count, n.min)
		}
		return attempt{count, at}
	}
	fresh := func(at int) choice { return choice{low: at, high: end, shortest: child.traits&shortest != 0} }
	for begins, c := []int{begin}, fresh(begin); m.err == nil; {
		count, from := len(begins), begins[len(begins)-1]
		to := m.chooseEnd(child, from, c)
		switch {
		case to < 0 && count == 1:
			m.forgetGroups(child)
			return optional
		case to < 0:
			failed[key(count, from)] = true
			begins, c = begins[:count-1], fresh(begins[count-2])
			c.exclude(from)
		case !m.allowsIteration(n, count, from, to, end) || failed[key(count+1, to)] || !m.dissectIteration(child, from, to, end):
			c.exclude(to)
			m.spend(backtrackSteps)
		case to == end:
			return true
		default:
			begins, c = append(begins, to), fresh(to)
		}
	}
	return false
}

// allowsIteration reports whether the bounds of n allow iteration number count between two offsets, if the last has to reach
// end. An iteration before the last is empty only if the lower bound needs it.
func (m *matcher) allowsIteration(n *node, count, from, to, end int) bool {
	switch {
	case to == end:
		return count >= n.min
	case count == n.max:
		return false
	}
	return to > from || count < n.min && n.min-count >= utf8.RuneCountInString(m.text[from:end])
}

// dissectIteration dissects one iteration if it is the last or can fail.
func (m *matcher) dissectIteration(child *node, from, to, end int) bool {
	if to < end && child.traits&references == 0 {
		return true
	}
	m.forgetGroups(child)
	return m.dissect(child, from, to)
}

// repeatsGroup reports whether a text consists of as many copies of a group's capture as the back reference n allows.
func (m *matcher) repeatsGroup(n *node, text string) bool {
	if m.groups[2*n.group] < 0 {
		return false
	}
	captured := m.text[m.groups[2*n.group]:m.groups[2*n.group+1]]
	if captured == "" {
		return text == ""
	}
	m.spend(len(text))
	copies := 0
	for ; text != ""; copies++ {
		size := len(captured)
		if m.regex.insensitive { // the other case of a letter can have another size
			size = 0
			for range captured {
				size = nextRune(text, size)
			}
		}
		if size > len(text) || text[:size] != captured && (!m.regex.insensitive || !equalFold(text[:size], captured, m.regex.ascii)) {
			return false
		}
		text = text[size:]
	}
	return copies >= n.min && (n.max == unbounded || copies <= n.max)
}

// equalFold reports whether two texts differ only in case. With ascii, other characters must be equal.
func equalFold(a, b string, ascii bool) bool {
	if !ascii {
		return strings.EqualFold(a, b)
	}
	for i := range min(len(a), len(b)) {
		if a[i] != b[i] && max(a[i], b[i]) >= utf8.RuneSelf {
			return false
		}
	}
	return strings.EqualFold(a, b)
}
