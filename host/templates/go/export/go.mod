// The dot keeps the name from clashing with a standard package such as `time`.
module service.local/{{name}}

go 1.24
