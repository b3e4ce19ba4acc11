module shipping-rates

go 1.24
