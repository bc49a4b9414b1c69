package value

import (
	"strings"
	"time"
)

// clockWords are the words for a date or time relative to the current time, with their offsets from today in days.
var clockWords = map[string]int{"now": 0, "today": 0, "tomorrow": 1, "yesterday": -1}

// ClockWord splits the text of a date or time that begins with now, today, tomorrow or yesterday into this word and the time of
// day after it. It returns an empty word for other texts.
func ClockWord(text string) (word, clock string) {
	text = strings.TrimSpace(text)
	if len(text) < len("now") || strings.IndexByte("nNtTyY", text[0]) < 0 {
		return "", ""
	}
	word, clock, _ = strings.Cut(strings.ToLower(text), " ")
	if _, ok := clockWords[word]; !ok || word == "now" && clock != "" {
		return "", ""
	}
	return word, strings.TrimSpace(clock)
}

// DaysFromToday returns the offset from today, in days, of a word that ClockWord has found.
func DaysFromToday(word string) int { return clockWords[word] }

// parseClockWord parses a timestamp or date that begins with a clock word, as a local time in a zone. A nil zone is UTC.
// It reads the system clock. Package plan resolves such literals itself, because a transaction has one time.
func parseClockWord(text string, zone *time.Location) (micros int64, found bool, err error) {
	word, clock := ClockWord(text)
	if word == "" {
		return 0, false, nil
	}
	if zone == nil {
		zone = time.UTC
	}
	now := time.Now().In(zone)
	_, offset := now.Zone()
	us := now.UnixMicro() + int64(offset)*microsPerSecond
	if word == "now" {
		return us, true, nil
	}
	day, _ := splitTimestamp(us)
	at, err := parseTime(strings.TrimRight(" "+clock, " "))
	return (day+int64(clockWords[word]))*microsPerDay + at, true, err
}
