module ternhttp

go 1.19
