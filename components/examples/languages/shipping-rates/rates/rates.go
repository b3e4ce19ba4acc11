// Package rates implements the tariff of the simulated courier.
package rates

import "math"

// Method is a shipping method.
type Method int

const (
	Standard Method = iota
	Express
	NextDay
)

const (
	// The weight of a book, including packaging.
	bookGrams = 450
	// The maximum weight of a parcel.
	parcelGramsMax = 10_000
	booksMax       = parcelGramsMax / bookGrams
	// The surcharge for each started kilogram after the first.
	centsPerKilogram = 60
)

// The price of a parcel of up to one kilogram.
var baseCents = map[Method]uint64{Standard: 395, Express: 795, NextDay: 1295}

// Postage returns the number of parcels that the books need, and their total cost in cents.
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
