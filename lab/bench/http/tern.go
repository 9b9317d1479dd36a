package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"time"

	"ternhttp"
)

func startTern(ctx context.Context, s *servers) (system, error) {
	return startMembers(ctx, s, *ternProgram, "tern")
}

// startBaseline starts another build of Tern, whose figures have "baseline" in place of "Tern".
func startBaseline(ctx context.Context, s *servers) (system, error) {
	measure, err := startMembers(ctx, s, *baseline, "baseline")
	return func(ctx context.Context, f figures) error {
		own := figures{}
		err := measure(ctx, own)
		for name, values := range own {
			f.add(baselineName(name), values[0])
		}
		return err
	}, err
}

// startBare starts the bare quorum behind an HTTP server, which gets Tern's callers and client.
func startBare(ctx context.Context, s *servers) (system, error) {
	address := s.addresses("")[0]
	if err := s.start("bare", *ternProgram, "bench", "bare-http", "--dir", s.data, "--http", address); err != nil {
		return nil, err
	}
	return func(ctx context.Context, f figures) error {
		client, err := ternhttp.New(ternhttp.Config{Members: []string{address}})
		if err != nil {
			return err
		}
		defer client.Close()
		call := requests(ctx, "add", client.Call)
		return f.measure([]measurement{
			{"bare HTTP call p50, us", latency, call},
			{"bare HTTP calls/s", throughput, call},
		})
	}, nil
}

func baselineName(name string) string { return strings.Replace(name, "Tern", "baseline", 1) }

func startMembers(ctx context.Context, s *servers, program, prefix string) (system, error) {
	native, web := s.addresses(""), s.addresses("")
	for id := range native {
		name := fmt.Sprint(prefix, id)
		if err := s.start(name, program, "bench", "tally-member", "--", "--data", s.path(name),
			"--id", fmt.Sprint(id), "--members", strings.Join(native, ","), "--http", web[id],
			"-Daeron.dir="+s.memory+"/"+name); err != nil {
			return nil, err
		}
	}
	leader := 0
	findLeader := func(ctx context.Context) error {
		for leader = range native {
			data := s.path(fmt.Sprint(prefix, leader))
			if exec.CommandContext(ctx, program, "cluster-tool", data, "is-leader").Run() == nil {
				return nil
			}
		}
		return errors.New("there is no leader")
	}
	return func(ctx context.Context, f figures) error {
		if err := await(ctx, "Tern", findLeader); err != nil {
			return err
		}
		if err := measureHTTP(ctx, f, web[leader], web[(leader+1)%clusterSize]); err != nil {
			return err
		}
		return measureNative(ctx, f, program, fmt.Sprintf("%d=%s", leader, native[leader]))
	}, await(ctx, "Tern", findLeader)
}

func measureNative(ctx context.Context, f figures, program, leader string) error {
	client := exec.CommandContext(ctx, program, "bench", "tally-load", "--endpoints", leader, "--seconds", fmt.Sprint(*seconds))
	client.Stderr = os.Stderr
	output, err := client.Output()
	if err != nil {
		return fmt.Errorf("the native client: %w", err)
	}
	var values map[string]float64
	err = json.Unmarshal(output, &values)
	for name, value := range values {
		f.add("Tern "+name, value)
	}
	return err
}

func requests(ctx context.Context, verb string, send func(context.Context, []byte) ([]byte, error)) request {
	var bodies [keys][]byte
	for key := range bodies {
		bodies[key] = fmt.Appendf(nil, "%s %0*d", verb, messageSize-len(verb)-1, key)
	}
	return func(key int) error {
		_, err := send(ctx, bodies[key])
		return err
	}
}

func measureHTTP(ctx context.Context, f figures, leader, follower string) error {
	var clients []*ternhttp.Client
	for _, member := range []string{leader, follower} {
		client, err := ternhttp.New(ternhttp.Config{Members: []string{member}})
		if err != nil {
			return err
		}
		defer client.Close()
		clients = append(clients, client)
	}
	call, query := requests(ctx, "add", clients[0].Call), requests(ctx, "get", clients[0].Query)
	crowded := func(do request) (float64, error) { return latencyBesideIdle(ctx, leader, do) }
	return f.measure([]measurement{
		{"Tern HTTP call p50 at a follower, us", latency, requests(ctx, "add", clients[1].Call)},
		{"Tern HTTP call p50, us", latency, call},
		{"Tern HTTP call p50 beside idle connections, us", crowded, call},
		{"Tern HTTP calls/s", throughput, call},
		{"Tern HTTP queries/s", throughput, query},
		{"Tern HTTP query p50, us", latency, query},
	})
}

// latencyBesideIdle uses each idle connection before and after, which proves that it was open.
func latencyBesideIdle(ctx context.Context, member string, do request) (float64, error) {
	reader := bufio.NewReader(nil)
	use := func(connection net.Conn) error {
		_ = connection.SetDeadline(time.Now().Add(10 * time.Second))
		fmt.Fprintf(connection, "POST /v1/query HTTP/1.1\r\nHost: %s\r\n\r\n", member)
		reader.Reset(connection)
		response, err := http.ReadResponse(reader, nil)
		if err != nil {
			return fmt.Errorf("an idle connection failed; check ulimit -Hn: %w", err)
		}
		return response.Body.Close()
	}
	var crowd []net.Conn
	for len(crowd) < *idle {
		connection, err := new(net.Dialer).DialContext(ctx, "tcp", member)
		if err != nil {
			return 0, err
		}
		defer connection.Close()
		_ = connection.(*net.TCPConn).SetLinger(0) // The next round needs the port.
		if err := use(connection); err != nil {
			return 0, err
		}
		crowd = append(crowd, connection)
	}
	median, err := latency(do)
	for i := 0; err == nil && i < len(crowd); i++ {
		err = use(crowd[i])
	}
	return median, err
}
