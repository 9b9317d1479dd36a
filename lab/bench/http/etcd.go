package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	etcd "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

func startEtcd(ctx context.Context, s *servers) (system, error) {
	urls, peers := s.addresses("http://"), s.addresses("http://")
	var clients []*etcd.Client
	for id, url := range urls {
		name := fmt.Sprint("etcd", id)
		if err := s.start(name, *etcdProgram, "--name", name, "--data-dir", s.path(name),
			"--listen-client-urls", url, "--advertise-client-urls", url,
			"--listen-peer-urls", peers[id], "--initial-advertise-peer-urls", peers[id],
			"--initial-cluster", fmt.Sprintf("etcd0=%s,etcd1=%s,etcd2=%s", peers[0], peers[1], peers[2])); err != nil {
			return nil, err
		}
		client, err := etcd.New(etcd.Config{Endpoints: []string{url}, Logger: zap.NewNop()})
		if err != nil {
			return nil, err
		}
		clients = append(clients, client)
	}
	var leader *etcd.Client
	findLeader := func(ctx context.Context) error {
		for _, leader = range clients {
			status, err := leader.Status(ctx, leader.Endpoints()[0])
			if err != nil || status.Leader == status.Header.MemberId {
				return err
			}
		}
		return errors.New("there is no leader")
	}
	return func(ctx context.Context, f figures) error {
		if err := await(ctx, "etcd", findLeader); err != nil {
			return err
		}
		value := strings.Repeat("x", messageSize)
		put := func(key int) error {
			_, err := leader.Put(ctx, strconv.Itoa(key), value)
			return err
		}
		get := func(key int) error {
			_, err := leader.Get(ctx, strconv.Itoa(key))
			return err
		}
		return f.measure([]measurement{
			{"etcd put p50, us", latency, put},
			{"etcd puts/s", throughput, put},
			{"etcd reads/s", throughput, get},
			{"etcd read p50, us", latency, get},
		})
	}, await(ctx, "etcd", findLeader)
}
