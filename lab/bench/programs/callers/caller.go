//go:build ignore

// The Go caller of lab/bench/scripts/bench_interfaces.py.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"tern.invalid/ternhttp"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	client := must(ternhttp.New(ternhttp.Config{Members: strings.Split(os.Args[1], ",")}))
	send, request := client.Query, []byte(os.Args[5])
	if os.Args[2] == "call" {
		send = client.Call
	}
	must(send(context.Background(), request))
	callers := must(strconv.Atoi(os.Args[3]))
	end := time.Now().Add(must(time.ParseDuration(os.Args[4] + "s")))
	outputs := make(chan string)
	for i := 0; i < callers; i++ {
		go func() {
			var output strings.Builder
			for begin := time.Now(); begin.Before(end); begin = time.Now() {
				must(send(context.Background(), request))
				fmt.Fprintln(&output, time.Since(begin).Nanoseconds())
			}
			outputs <- output.String()
		}()
	}
	for i := 0; i < callers; i++ {
		fmt.Print(<-outputs)
	}
}
