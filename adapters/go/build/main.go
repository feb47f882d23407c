// Compiles one package of a project to a WebAssembly module with a network. `minicloud build` runs it.
//
// It reads a request as JSON from its standard input, and writes a report to its standard output. The output of Go
// goes to standard error. See host/decisions/0054-go-gets-an-overlay.md.
package main

import (
	"encoding/json"
	"fmt"
	"os"
)

type request struct {
	// The folder of this adapter.
	Adapter string `json:"adapter"`
	// An empty folder for intermediate results.
	Work string `json:"work"`
	// The working folder, in a copy of the project.
	Folder string `json:"folder"`
	// One package, which can have a version, or the files of one.
	Package []string `json:"package"`
	// Whether the program is the test of the package.
	IsTest bool     `json:"is_test"`
	Tags   []string `json:"tags"`
	// Further flags of "go build", which the caller has checked.
	Flags []string `json:"flags"`
	// Whether the project would be compiled with cgo.
	HasCgo bool `json:"has_cgo"`
	// The packages that the user wants without cgo.
	Skip   []string `json:"skip"`
	Output string   `json:"output"`
}

type report struct {
	Obstacles []string `json:"obstacles,omitempty"`
	Notes     []string `json:"notes,omitempty"`
}

func main() {
	var wanted request
	var found report
	err := json.NewDecoder(os.Stdin).Decode(&wanted)
	if err == nil {
		err = run(&wanted, &found)
	}
	if err != nil {
		found.Obstacles = append(found.Obstacles, err.Error())
	}

	if err := json.NewEncoder(os.Stdout).Encode(found); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(wanted *request, found *report) error {
	tool, err := newTool(wanted)
	if err != nil {
		return err
	}
	packages, err := tool.listForLinux()
	if err != nil {
		return err
	}
	if found.Obstacles = packages.needingCgo(wanted.Skip); len(found.Obstacles) > 0 {
		return nil
	}

	compiler := newCompiler(tool, packages)
	module, err := compiler.compile()
	if err != nil {
		return err
	}

	found.Notes = compiler.notes()
	if hasFunction(module, "os/exec.(*Cmd).Start") {
		found.Notes = append(found.Notes, packages.startingPrograms()...)
	}
	if module, err = withAllocator(module); err != nil {
		return err
	}
	return os.WriteFile(wanted.Output, module, 0o644)
}
