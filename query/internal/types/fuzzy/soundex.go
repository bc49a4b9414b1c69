package fuzzy

const (
	soundexLength = 4
	soundexDigits = "01230120022455012623010202" // for A to Z
)

// Soundex returns the Soundex code of text, or "" if text has no letter. As in PostgreSQL, H and W separate equal digits.
func Soundex(text string) string {
	code := make([]byte, 0, soundexLength)
	var previous byte
	for i := 0; i < len(text) && len(code) < soundexLength; i++ {
		c := upper(text[i])
		if c < 'A' || c > 'Z' {
			previous = c
			continue
		}
		digit := soundexDigits[c-'A']
		if len(code) == 0 {
			code = append(code, c)
		} else if digit != previous && digit != '0' {
			code = append(code, digit)
		}
		previous = digit
	}
	if len(code) == 0 {
		return ""
	}
	return (string(code) + "000")[:soundexLength]
}

// SoundexDifference returns the number of positions, from 0 to 4, in which the Soundex codes of a and b agree.
func SoundexDifference(a, b string) int {
	a, b = Soundex(a), Soundex(b)
	if a == b {
		return soundexLength
	}
	count := 0
	for i := range min(len(a), len(b)) {
		if a[i] == b[i] {
			count++
		}
	}
	return count
}

func upper(c byte) byte {
	if 'a' <= c && c <= 'z' {
		return c - 'a' + 'A'
	}
	return c
}
