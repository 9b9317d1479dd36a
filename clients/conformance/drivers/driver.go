// Runs the suite's operations on the Go client. ../driven_client.py describes the protocol.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"

	"tern.invalid/ternhttp"
)

type operation struct {
	ID, Client, Target, Count                     int
	Op, Data, Name, CA, Cert, User, Secret, Until string
	Caller                                        string
	Arguments                                     any
	Delay                                         float64
	OwnTransport                                  bool `json:"own_transport"`
	Key                                           *string
	Cursor                                        ternhttp.Cursor
	Members                                       []string
	Timeout                                       float64
	AttemptTimeout                                float64 `json:"attempt_timeout"`
	KeyLifetime                                   float64 `json:"key_lifetime"`
}

var clients, cancels sync.Map

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func seconds(count float64) time.Duration { return time.Duration(count * float64(time.Second)) }

type ownTransport struct{}

func (ownTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	request.Header.Set("X-Transport", "own")
	return http.DefaultTransport.RoundTrip(request)
}

func consume(client *ternhttp.Client, name string) (count int, err error) {
	err = client.Consume(context.Background(), name, func(_ context.Context, event ternhttp.Event) ([]byte, error) {
		count++
		if string(event.Data) == "throw" {
			return nil, errors.New("the handler has failed")
		}
		if strings.HasPrefix(string(event.Data), "add") {
			return event.Data, nil
		}
		return nil, nil
	})
	return count, err
}

// work is described in ../driven_client.py.
func work(client *ternhttp.Client, op operation) (begun []int, err error) {
	var mutex sync.Mutex
	payment := func(event ternhttp.Event) (it struct{ ID, Account int }) {
		must(0, json.Unmarshal(event.Data, &it))
		return it
	}
	report := func(event ternhttp.Event, failure error) ([]byte, error) {
		return ternhttp.Named("report", map[string]any{"id": payment(event).ID, "is_paid": failure == nil})
	}
	key := func(event ternhttp.Event) string { return fmt.Sprint(payment(event).Account) }
	worker := ternhttp.Worker{Concurrency: op.Count, Key: key, Attempts: 3, OnFailure: report}
	err = client.ConsumeWith(context.Background(), "payments", worker, func(_ context.Context, event ternhttp.Event) ([]byte, error) {
		mutex.Lock()
		begun = append(begun, payment(event).ID)
		mutex.Unlock()
		time.Sleep(seconds(op.Delay))
		if payment(event).ID%100 == 7 {
			return nil, errors.New("the provider has failed")
		}
		return report(event, nil)
	})
	return begun, err
}

func runHandler(ctx context.Context, run func(context.Context, ternhttp.Request, any) error, op operation) (result any, err error) {
	request := ternhttp.Request{Name: op.Name, Arguments: op.Arguments, Caller: op.Caller}
	if op.Key != nil {
		request.Key = *op.Key
	}
	err = run(ctx, request, &result)
	return result, err
}

func open(op operation) error {
	config := ternhttp.Config{
		Members: op.Members, User: op.User, Secret: op.Secret, Timeout: seconds(op.Timeout),
		AttemptTimeout: seconds(op.AttemptTimeout), KeyLifetime: seconds(op.KeyLifetime),
	}
	if op.OwnTransport {
		config.Transport = ownTransport{}
	}
	if op.CA != "" {
		config.TLS = &tls.Config{RootCAs: x509.NewCertPool()}
		config.TLS.RootCAs.AppendCertsFromPEM(must(os.ReadFile(op.CA)))
	}
	if op.Cert != "" {
		config.TLS.Certificates = []tls.Certificate{must(tls.LoadX509KeyPair(op.Cert, *op.Key))}
	}
	client, err := ternhttp.New(config)
	clients.Store(op.Client, client)
	return err
}

func inHex(reply []byte, err error) (any, error) { return hex.EncodeToString(reply), err }

func describe(events []ternhttp.Event, err error) (any, error) {
	rows := [][]any{}
	for _, e := range events {
		rows = append(rows, []any{e.Cursor, e.Sequence, e.Position, e.Time.UnixMilli(), e.EndsEntry, hex.EncodeToString(e.Data)})
	}
	return rows, err
}

func perform(ctx context.Context, op operation, data []byte) (_ any, err error) {
	stored, _ := clients.Load(op.Client)
	client, _ := stored.(*ternhttp.Client)
	switch op.Op {
	case "open":
		err = open(op)
	case "call":
		if op.Key != nil {
			return inHex(client.CallWithKey(ctx, *op.Key, data))
		}
		return inHex(client.Call(ctx, data))
	case "query":
		return inHex(client.Query(ctx, data))
	case "read":
		reply, cursor, err := client.Read(ctx, data)
		return []any{hex.EncodeToString(reply), cursor}, err
	case "read_events":
		return describe(client.ReadEvents(ctx, op.Cursor))
	case "events":
		var events []ternhttp.Event
		client.Events(ctx, op.Cursor)(func(event ternhttp.Event, failure error) bool {
			events, err = append(events, event), failure
			return len(events) != op.Count && (op.Until == "" || hex.EncodeToString(event.Data) != op.Until)
		})
		return describe(events, err)
	case "consume":
		return consume(client, op.Name)
	case "call_handler":
		return runHandler(ctx, client.CallHandler, op)
	case "query_handler":
		return runHandler(ctx, client.QueryHandler, op)
	case "work":
		return work(client, op)
	case "event_status":
		return client.EventStatus(ctx)
	case "add_consumer":
		err = client.AddConsumer(ctx, op.Name)
	case "acknowledge":
		err = client.Acknowledge(ctx, op.Name, op.Cursor)
	case "call_and_acknowledge":
		return inHex(client.CallAndAcknowledge(ctx, data, op.Name, op.Cursor))
	case "remove_consumer":
		err = client.RemoveConsumer(ctx, op.Name)
	case "close":
		err = client.Close()
	case "cancel":
		cancel, _ := cancels.Load(op.Target)
		cancel.(context.CancelFunc)()
	}
	return nil, err
}

func respond(ctx context.Context, op operation) {
	if op.Timeout != 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, seconds(op.Timeout))
		defer cancel()
	}
	result := struct {
		ID      int               `json:"id"`
		Value   any               `json:"value"`
		Problem *ternhttp.Problem `json:"problem"`
		*ternhttp.Error
	}{ID: op.ID}
	data := must(hex.DecodeString(op.Data))
	var err error
	if result.Value, err = perform(ctx, op, data); err != nil && !errors.As(err, &result.Error) {
		result.Error = &ternhttp.Error{Code: "usage", Message: err.Error()}
	}
	if result.Error != nil {
		result.Problem = result.Error.Problem()
	}
	copy(data, "A caller may reuse its buffer.")
	must(os.Stdout.Write(append(must(json.Marshal(result)), '\n')))
}

func main() {
	for input := json.NewDecoder(os.Stdin); input.More(); {
		var operations []operation
		if err := input.Decode(&operations); err != nil {
			log.Fatal(err)
		}
		for _, op := range operations {
			ctx, cancel := context.WithCancel(context.Background())
			cancels.Store(op.ID, cancel)
			go respond(ctx, op)
		}
	}
}
