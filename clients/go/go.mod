module tern.invalid/ternhttp

go 1.19
