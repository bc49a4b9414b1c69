package settings

import (
	"slices"
	"strings"
)

// minMessagesSetting is the setting with the lowest severity of the notices that a client gets.
const minMessagesSetting = "client_min_messages"

// messageLevels are its values, in ascending order.
var messageLevels = []string{"debug5", "debug4", "debug3", "debug2", "debug1", "log", "notice", "warning", "error"}

// checkMessageLevel also accepts the levels that PostgreSQL does not list.
func checkMessageLevel(text string) (string, bool) {
	switch text = strings.ToLower(text); text {
	case "debug":
		return "debug2", true
	case "info":
		return "notice", true
	case "fatal", "panic":
		return "error", true
	}
	return text, slices.Contains(messageLevels, text)
}

// SendsNotice reports whether client_min_messages lets a notice of a severity, such as WARNING, pass. INFO always passes.
func (s Values) SendsNotice(severity string) bool {
	level := strings.ToLower(severity)
	if level == "debug" {
		level = "debug1"
	}
	return level == "info" || slices.Index(messageLevels, level) >= slices.Index(messageLevels, s.Get(minMessagesSetting))
}
