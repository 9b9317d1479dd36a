package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"
)

const (
	clusterSize    = 3
	portsPerMember = 30
)

// servers owns the processes, directories and ports of a run.
type servers struct {
	data, memory string
	portHolder   net.Listener
	nextPort     int
	processes    map[string]*exec.Cmd
}

func (s *servers) open(parent string) (err error) {
	s.processes = map[string]*exec.Cmd{}
	if s.data, err = os.MkdirTemp(parent, "tern-bench-"); err != nil {
		return err
	}
	if s.memory, err = os.MkdirTemp("/dev/shm", "tern-bench-"); err != nil {
		return err
	}
	// As in tests/support/free_endpoint.hpp, holding a block's first port reserves the block.
	for s.nextPort = 10000; s.nextPort < 30000; s.nextPort += 1000 {
		if s.portHolder, err = net.Listen("tcp", fmt.Sprint("127.0.0.1:", s.nextPort)); err == nil {
			break
		}
	}
	return err
}

// addresses returns an unused address for each member of a cluster.
func (s *servers) addresses(prefix string) (list []string) {
	for len(list) < clusterSize {
		s.nextPort += portsPerMember
		list = append(list, fmt.Sprint(prefix, "127.0.0.1:", s.nextPort))
	}
	return list
}

func (s *servers) path(name string) string { return filepath.Join(s.data, name) }

func (s *servers) start(name, program string, args ...string) error {
	log, err := os.Create(s.path(name + ".log"))
	if err != nil {
		return err
	}
	defer log.Close()
	process := exec.Command(program, args...)
	process.Stdout, process.Stderr = log, log
	process.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err = process.Start(); err == nil {
		s.processes[name] = process
	}
	return err
}

func (s *servers) close(showsLogs bool) {
	const tail = 600
	for name, process := range s.processes {
		if log, _ := os.ReadFile(s.path(name + ".log")); showsLogs {
			if len(log) > tail {
				log = log[len(log)-tail:]
			}
			fmt.Fprintf(os.Stderr, "-- the last output of %s\n%s", name, log)
		}
		_ = process.Process.Kill()
		_ = process.Wait()
	}
	_ = os.RemoveAll(s.data)
	_ = os.RemoveAll(s.memory)
}

// await repeats an attempt until it succeeds.
func await(ctx context.Context, what string, attempt func(context.Context) error) error {
	for end := time.Now().Add(time.Minute); ; time.Sleep(50 * time.Millisecond) {
		limited, cancel := context.WithTimeout(ctx, 2*time.Second)
		err := attempt(limited)
		cancel()
		if err == nil {
			return nil
		}
		if ctx.Err() != nil || time.Now().After(end) {
			return fmt.Errorf("waiting for %s: %w", what, err)
		}
	}
}
