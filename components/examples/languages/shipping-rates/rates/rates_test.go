package rates

import (
	"math"
	"testing"
)

func TestPostage(t *testing.T) {
	for _, test := range []struct {
		books          uint64
		method         Method
		parcels, cents uint32
	}{
		{0, Standard, 0, 0},
		{1, Standard, 1, 395},
		{2, Express, 1, 795},
		{3, NextDay, 1, 1355},
		{22, Standard, 1, 935},
		{23, Standard, 2, 935 + 395},
		{100_000_000, NextDay, 4_545_455, math.MaxUint32},
	} {
		parcels, cents := Postage(test.books, test.method)
		if parcels != test.parcels || cents != test.cents {
			t.Errorf("%+v: %d parcels for %d cents", test, parcels, cents)
		}
	}
}
