package ternhttp

// This file keeps the latest stamp of the cluster that has responded first (HTP-7).

import (
	"strconv"
	"strings"
	"sync"
	"time"
)

const (
	clusterDigits = 16
	stampMargin   = 250 * time.Millisecond // The cluster counts its time in steps.
)

type stamps struct {
	mutex     sync.Mutex
	cluster   string
	elapsedMs int64
}

func (s *stamps) learn(header string) {
	cluster, digits, _ := strings.Cut(header, "-")
	elapsedMs, err := strconv.ParseUint(digits, 10, 63)
	if err != nil || len(cluster) != clusterDigits || strings.Trim(cluster, "0123456789abcdef") != "" {
		return
	}
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.cluster == "" || s.cluster == cluster {
		s.cluster, s.elapsedMs = cluster, int64(elapsedMs)
	}
}

// before returns a stamp from before begin, the time of a request's first attempt.
func (s *stamps) before(begin time.Time) string {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.cluster == "" {
		return "0"
	}
	elapsedMs := s.elapsedMs - (age(begin) + stampMargin).Milliseconds()
	if elapsedMs < 0 {
		elapsedMs = 0
	}
	return s.cluster + "-" + strconv.FormatInt(elapsedMs, 10)
}

// age also reads the wall clock, because keys expire while this machine is suspended.
func age(begin time.Time) time.Duration {
	monotonic, wall := time.Since(begin), time.Since(begin.Round(0))
	if wall > monotonic {
		return wall
	}
	return monotonic
}
