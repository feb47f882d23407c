// Chooses the files of a package that does not know wasip1. Those for Linux or for a browser often work.

package main

import (
	"go/build"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// A file that imports one of these cannot work in a task.
var unavailable = []string{"C", "syscall/js"}

type port struct {
	folder string
	// The files that Go chooses for wasip1, and for a container.
	usual, ofLinux []string
	// The sets of files to try, and the index of the current one.
	choices [][]string
	current int
	// After the last choice has failed, Go shows the errors of the first.
	isExhausted bool
}

func newPort(p *goPackage, tags []string) *port {
	files := func(system, processor string) []string { return filesFor(p.Dir, system, processor, tags) }
	result := &port{folder: p.Dir, usual: files("wasip1", "wasm"), ofLinux: files("linux", "amd64")}

	candidates := [][]string{result.usual, files("linux", "wasm"), files("js", "wasm")}
	switch {
	case strings.HasPrefix(p.ImportPath, "golang.org/x/sys/"):
		candidates = candidates[:1]
	case p.isOfProject() && slices.Equal(result.usual, files("none", "wasm")):
		candidates[0], candidates[1] = candidates[1], candidates[0]
	}

	for _, names := range candidates {
		isKnown := slices.ContainsFunc(result.choices, func(other []string) bool { return slices.Equal(names, other) })
		if !isKnown && (slices.Equal(names, result.usual) || len(names) > 0 && result.canUse(names)) {
			result.choices = append(result.choices, names)
		}
	}
	return result
}

// moveOn reports whether the files have changed.
func (p *port) moveOn() bool {
	if p.isExhausted || len(p.choices) == 1 {
		return false
	}
	p.current = (p.current + 1) % len(p.choices)
	p.isExhausted = p.current == 0
	return true
}

func (p *port) addTo(changes overlay) error {
	chosen := p.choices[p.current]
	for _, name := range without(p.usual, chosen) {
		changes[filepath.Join(p.folder, name)] = nil
	}

	for _, name := range without(chosen, p.usual) {
		source, err := os.ReadFile(filepath.Join(p.folder, name))
		if err != nil {
			return err
		}
		// The end of a name can be a constraint too.
		stem := strings.ReplaceAll(strings.TrimSuffix(name, ".go"), ".", "_")
		changes[filepath.Join(p.folder, stem+"_ported.go")] = withoutConstraints(source)
	}
	return nil
}

func (p *port) lacking() []string {
	return without(p.ofLinux, p.choices[p.current])
}

func (p *port) canUse(names []string) bool {
	for _, name := range names {
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(p.folder, name), nil, parser.ImportsOnly)
		if err != nil {
			return false
		}
		for _, imported := range file.Imports {
			if path, _ := strconv.Unquote(imported.Path.Value); slices.Contains(unavailable, path) {
				return false
			}
		}
	}
	return true
}

// filesFor returns the names of the files in Go that a platform compiles. Go itself reports what cannot be read.
func filesFor(folder, system, processor string, tags []string) []string {
	context := build.Default
	context.GOOS, context.GOARCH, context.BuildTags, context.CgoEnabled = system, processor, tags, false
	found, _ := context.ImportDir(folder, 0)
	return found.GoFiles
}

func without(names, others []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(others, name) })
}
