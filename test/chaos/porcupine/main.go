// Checks whether histories of lists are linearizable.
// It reads one history from each line of stdin, and writes its verdict to stdout: Ok, Illegal or Unknown.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"os"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"
)

// After this time, the verdict is Unknown.
const limit = 20 * time.Second

// step is the type Step of porcupine.ts.
type step struct {
	Start, End int64
	// The list on which the step has worked. Nil if nobody knows it.
	Before []string
	Adds   []string
	Clears bool
}

var model = porcupine.Model{
	Init: func() any { return []string{} },
	Step: func(state, input, _ any) (bool, any) {
		list, s := state.([]string), input.(step)
		if s.Before != nil && !slices.Equal(s.Before, list) {
			return false, list
		}
		if s.Clears {
			return true, []string{}
		}
		return true, slices.Concat(list, s.Adds)
	},
	Equal: func(a, b any) bool { return slices.Equal(a.([]string), b.([]string)) },
}

func main() {
	for input := json.NewDecoder(os.Stdin); input.More(); {
		var steps []step
		if err := input.Decode(&steps); err != nil {
			log.Fatal(err)
		}
		var history []porcupine.Operation
		for _, s := range steps {
			history = append(history, porcupine.Operation{Input: s, Call: s.Start, Return: s.End})
		}
		fmt.Println(porcupine.CheckOperationsTimeout(model, history, limit))
	}
}
