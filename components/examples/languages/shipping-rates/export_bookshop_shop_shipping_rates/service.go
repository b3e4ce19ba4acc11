// The functions that other services call.
package export_bookshop_shop_shipping_rates

import (
	"shipping-rates/bindings/bookshop_shop_shipping_rates"
	"shipping-rates/bindings/bookshop_shop_types"
	"shipping-rates/rates"
)

// Quote returns the cost of shipping these books.
func Quote(items []bookshop_shop_types.Item, method bookshop_shop_types.ShippingMethod) bookshop_shop_shipping_rates.Postage {
	var books uint64
	for _, item := range items {
		books += uint64(max(item.Quantity, 0))
	}
	parcels, cents := rates.Postage(books, rates.Method(method))
	return bookshop_shop_shipping_rates.Postage{Parcels: parcels, Cents: cents}
}
