package sqlite

import (
	"database/sql/driver"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"{{module}}/bookshop/internal/memory"
)

// In UTC, this layout sorts in time order, and compares correctly with CURRENT_TIMESTAMP.
const timeLayout = time.DateTime + ".999999999"

// Parsing accepts a fraction after the seconds of each.
var timeLayouts = []string{time.DateTime, time.DateTime + "Z07:00", "2006-01-02 15:04", time.DateOnly}

type arguments struct {
	// Each value is nil, or an int64, float64, string or []byte.
	values []any
	// Empty to bind the values by position.
	names []string
}

func toArguments(values []driver.NamedValue) (result arguments, err error) {
	for _, argument := range values {
		value := argument.Value
		switch typed := value.(type) {
		case bool:
			value = int64(0)
			if typed {
				value = int64(1)
			}
		case time.Time:
			value = typed.UTC().Format(timeLayout)
		case []byte:
			if typed == nil {
				value = nil
			}
		case string:
			if !utf8.ValidString(typed) {
				return result, fmt.Errorf("sqlite: argument %d is not valid UTF-8: pass binary data as []byte", argument.Ordinal)
			}
		}
		result.values = append(result.values, value)
		if argument.Name != "" {
			result.names = append(result.names, strings.ToValidUTF8(argument.Name, "?"))
		}
	}
	if len(result.names) != 0 && len(result.names) != len(result.values) {
		err = errors.New("sqlite: some arguments have no name: use sql.Named for all or for none")
	}
	return result, err
}

// withTimes converts the values of the columns that are declared as times. It leaves the rows of a test's handler unchanged.
func withTimes(result memory.Result) memory.Result {
	result.Rows = slices.Clone(result.Rows)
	for column, declared := range result.Types {
		if name, _, _ := strings.Cut(strings.ToUpper(declared), "("); name == "DATE" || name == "DATETIME" || strings.HasPrefix(name, "TIMESTAMP") {
			for index, row := range result.Rows {
				result.Rows[index] = slices.Clone(row)
				result.Rows[index][column] = toTime(row[column])
			}
		}
	}
	return result
}

// toTime returns value itself unless it is a time as text, or seconds since 1970.
func toTime(value any) any {
	switch typed := value.(type) {
	case int64:
		return time.Unix(typed, 0).UTC()
	case string:
		for _, layout := range timeLayouts {
			if parsed, err := time.Parse(layout, strings.Replace(typed, "T", " ", 1)); err == nil {
				return parsed.UTC()
			}
		}
	}
	return value
}
