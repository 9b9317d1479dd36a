package main

import (
	"encoding/json"
	"fmt"
	"os"
	"sort"
	"strings"
)

const conditions = `Each system has three members on this machine, and default settings. Clients use the leader, without TLS.
Tern and etcd fsync their logs on a majority before they reply, and their reads are linearizable.
The bare program logs, syncs and applies each call on three threads of one process, without sessions or checks.
JetStream has three replicas in files. It replies without an fsync, and syncs on a timer.
Commands, values and events have 32 bytes. HTTP and etcd rates are of %d Go callers; other rates have 4096 requests in flight.
One consumer reads live events while they are produced, one for each command, and stored events afterwards.
There are %d idle connections. A ratio is the median of the rounds' ratios.`

type target struct {
	of, to, relation string
	limit            float64
}

var peerTargets = []target{
	{"Tern native query p50, us", "Tern native call p50, us", "<=", 0.4},
	{"Tern native query p50, us", "etcd read p50, us", "<=", 0.5},
	{"Tern native queries/s", "Tern native calls/s", ">=", 1},
	{"Tern native queries/s", "etcd reads/s", ">=", 20},
	{"Tern HTTP call p50, us", "Tern native call p50, us", "<=", 1.4},
	{"Tern HTTP call p50, us", "etcd put p50, us", "<=", 1},
	{"Tern HTTP calls/s", "etcd puts/s", ">=", 15},
	{"bare HTTP calls/s", "etcd puts/s", ">=", 15},
	{"Tern native live events/s", "JetStream live events/s", ">=", 3},
	{"Tern native stored events/s", "JetStream stored events/s", ">=", 3},
	{"Tern HTTP call p50 beside idle connections, us", "Tern HTTP call p50, us", "<=", 1.1},
}

type comparison struct {
	Of     string  `json:"of"`
	To     string  `json:"to"`
	Ratio  float64 `json:"ratio"`
	Target string  `json:"target"`
	Met    bool    `json:"met"`
}

func sortedNames(f figures) (names []string) {
	for name := range f {
		names = append(names, name)
	}
	sort.Strings(names)
	return names
}

// targets are those against the peers, or that no figure is worse than the baseline's.
func targets(f figures) (all []target) {
	if *baseline == "" {
		return peerTargets
	}
	for _, name := range sortedNames(f) {
		relation := "<="
		if strings.HasSuffix(name, "/s") {
			relation = ">="
		}
		if other := baselineName(name); other != name {
			all = append(all, target{name, other, relation, 1})
		}
	}
	return all
}

func compare(f figures) (all []comparison) {
	for _, t := range targets(f) {
		var ratios []float64
		for round, value := range f[t.of] {
			ratios = append(ratios, value/f[t.to][round])
		}
		ratio := quantile(ratios, 0.5)
		met := t.relation == "<=" && ratio <= t.limit || t.relation == ">=" && ratio >= t.limit
		all = append(all, comparison{t.of, t.to, ratio, fmt.Sprint(t.relation, " ", t.limit), met})
	}
	return all
}

func report(f figures) error {
	note := fmt.Sprintf(conditions, *callers, *idle)
	if *asJSON {
		output := json.NewEncoder(os.Stdout)
		output.SetEscapeHTML(false)
		return output.Encode(map[string]any{"conditions": note, "rounds": f, "ratios": compare(f)})
	}
	fmt.Printf("%s\n\n%-52s%12s%12s%12s\n", note, "figure", "median", "lowest", "highest")
	for _, name := range sortedNames(f) {
		fmt.Printf("%-52s%12.0f%12.0f%12.0f\n", name, quantile(f[name], 0.5), quantile(f[name], 0), quantile(f[name], 1))
	}
	fmt.Printf("\n%-48s%-52s%8s  %s\n", "figure", "compared with", "ratio", "target")
	for _, c := range compare(f) {
		verdict := "missed"
		if c.Met {
			verdict = "met"
		}
		fmt.Printf("%-48s%-52s%8.2f  %-8s%s\n", c.Of, c.To, c.Ratio, c.Target, verdict)
	}
	return nil
}
