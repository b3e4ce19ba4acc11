// Package rates is the tariff of the courier, who is simulated.
package rates

import "math"

// Method is how fast a parcel travels.
type Method int

const (
	Standard Method = iota
	Express
	NextDay
)

const (
	// A book with its wrapping.
	bookGrams = 450
	// What one parcel may weigh.
	parcelGramsMax = 10_000
	booksMax       = parcelGramsMax / bookGrams
	// Each begun kilogram beyond the first.
	centsPerKilogram = 60
)

// What a parcel costs up to one kilogram.
var baseCents = map[Method]uint64{Standard: 395, Express: 795, NextDay: 1295}

// Postage says how many parcels so many books need, and what they cost together, in cents.
func Postage(books uint64, method Method) (parcels, cents uint32) {
	full, rest := books/booksMax, books%booksMax
	sum := full * parcelCents(booksMax, method)
	if rest > 0 {
		full, sum = full+1, sum+parcelCents(rest, method)
	}
	return uint32(min(full, math.MaxUint32)), uint32(min(sum, math.MaxUint32))
}

func parcelCents(books uint64, method Method) uint64 {
	kilograms := (books*bookGrams + 999) / 1000
	return baseCents[method] + (kilograms-1)*centsPerKilogram
}
