module application

go 1.19

require (
	github.com/anishathalye/porcupine v1.3.1
	ternhttp v0.0.0
)

replace ternhttp => ../../../clients/go
