// Command linearizable checks a history of a key-value store with Porcupine. It reads one JSON
// operation per line, and prints Ok, Illegal or Unknown. It draws an illegal history in the HTML
// file that its argument names, if it has one.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/anishathalye/porcupine"
)

const checkTimeout = 10 * time.Minute

// An operation of the kind "put" writes Value. The other kinds have read it.
type operation struct {
	Client           int
	Kind, Key, Value string
	Begin, End       int64
}

var registers = porcupine.Model{
	Partition: func(history []porcupine.Operation) [][]porcupine.Operation {
		byKey := map[string][]porcupine.Operation{}
		for _, entry := range history {
			key := entry.Input.(operation).Key
			byKey[key] = append(byKey[key], entry)
		}
		var parts [][]porcupine.Operation
		for _, part := range byKey {
			parts = append(parts, part)
		}
		return parts
	},
	Init: func() any { return "" },
	Step: func(state, input, _ any) (bool, any) {
		op := input.(operation)
		return op.Kind == "put" || op.Value == state, op.Value
	},
}

func main() {
	var history []porcupine.Operation
	for input := json.NewDecoder(os.Stdin); input.More(); {
		var op operation
		if err := input.Decode(&op); err != nil {
			log.Fatal(err)
		}
		history = append(history,
			porcupine.Operation{ClientId: op.Client, Input: op, Call: op.Begin, Return: op.End})
	}
	result := porcupine.CheckOperationsTimeout(registers, history, checkTimeout)
	fmt.Println(result)
	if result == porcupine.Illegal && len(os.Args) > 1 {
		_, details := porcupine.CheckOperationsVerbose(registers, history, checkTimeout)
		if err := porcupine.VisualizePath(registers, details, os.Args[1]); err != nil {
			log.Fatal(err)
		}
	}
}
