// With a dot, so that it is no name of Go itself, such as `time`.
module service.local/{{name}}

go 1.24
