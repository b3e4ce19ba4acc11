package sqlite

import "strings"

// The starts and the ends of the parts in which a semicolon means nothing.
var enclosures = [][2]string{{"--", "\n"}, {"/*", "*/"}, {"'", "'"}, {`"`, `"`}, {"`", "`"}, {"[", "]"}}

// isScript reports whether anything but comments follows a semicolon. Only a single statement has a LastInsertId.
func isScript(text string) bool {
	hasEnded := false
	for text != "" {
		first, rest, isComment := text[0], text[1:], false
		for index, pair := range enclosures {
			if inside, found := strings.CutPrefix(text, pair[0]); found {
				_, rest, _ = strings.Cut(inside, pair[1])
				isComment = index < 2
			}
		}
		if first == ';' {
			hasEnded = true
		} else if hasEnded && !isComment && first > ' ' {
			return true
		}
		text = rest
	}
	return false
}
