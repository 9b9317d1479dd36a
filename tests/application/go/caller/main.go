// Command caller is a caller for nat_test.py. The arguments are the gateways' URLs.
package main

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"ternhttp"
)

func main() {
	ownKeys := flag.Bool("own-keys", false, "let the client choose the keys and batch the calls")
	flag.Parse()
	client, err := ternhttp.New(ternhttp.Config{Members: flag.Args(), Timeout: 2 * time.Minute})
	if err != nil {
		log.Fatal(err)
	}
	call := func(key string, command []byte) ([]byte, error) {
		if *ownKeys {
			return client.Call(context.Background(), command)
		}
		return client.CallWithKey(context.Background(), key, command)
	}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		key, command, _ := strings.Cut(lines.Text(), " ")
		go func() {
			reply, err := call(key, []byte(command))
			if err != nil {
				log.Fatalf("call %s: %v", key, err)
			}
			fmt.Printf("%s %s\n", key, reply)
		}()
	}
}
