// The packages of a program, and what they need that a task lacks.

package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
)

const adviceForSQLite = "use the image sqlite, with the driver github.com/tursodatabase/libsql-client-go"

// What to do about well-known packages that cannot be compiled, by the start of their paths.
var advice = map[string]string{
	"github.com/mattn/go-sqlite3":        adviceForSQLite,
	"github.com/tursodatabase/go-libsql": adviceForSQLite,
	"modernc.org/":                       adviceForSQLite,
}

// A goPackage has the fields of "go list".
type goPackage struct {
	ImportPath, Name, Dir string
	Standard, DepOnly     bool
	Module                *struct{ Main bool }
	Imports, CgoFiles     []string
}

// Each package by its import path.
type packages map[string]*goPackage

func readPackages(listed []byte) (packages, error) {
	all := packages{}
	for decoder := json.NewDecoder(bytes.NewReader(listed)); decoder.More(); {
		next := &goPackage{}
		if err := decoder.Decode(next); err != nil {
			return nil, fmt.Errorf("invalid output of 'go list': %w", err)
		}
		all[next.ImportPath] = next
	}
	return all, nil
}

func (p *goPackage) isOfProject() bool {
	return !p.Standard && (p.Module == nil || p.Module.Main)
}

// withoutStandard returns the packages in the order of their paths.
func (all packages) withoutStandard() (found []*goPackage) {
	for _, path := range slices.Sorted(maps.Keys(all)) {
		if !all[path].Standard {
			found = append(found, all[path])
		}
	}
	return found
}

// needingCgo returns obstacles. Without cgo, such a package can compile, and then fail or do less.
func (all packages) needingCgo(skip []string) (obstacles []string) {
	for _, p := range all.withoutStandard() {
		if len(p.CgoFiles) > 0 && !slices.Contains(skip, p.ImportPath) {
			remedy := adviceFor(p.ImportPath, "replace it; if it works without C, add its path to 'skip' in x-minicloud, or --skip")
			obstacles = append(obstacles, fmt.Sprintf("%s needs cgo, which a task lacks: %s", all.describe(p.ImportPath), remedy))
		}
	}
	return obstacles
}

// startingPrograms returns a note. Many packages have such code, and never run it.
func (all packages) startingPrograms() []string {
	var paths []string
	for _, p := range all.withoutStandard() {
		if slices.Contains(p.Imports, "os/exec") {
			paths = append(paths, p.ImportPath)
		}
	}

	if len(paths) == 0 {
		return nil
	}
	return []string{"a task cannot start other programs, so these packages get an error if they try: " + strings.Join(paths, ", ")}
}

// describe names a dependency with one of the packages that import it.
func (all packages) describe(path string) string {
	for _, importer := range all.withoutStandard() {
		if slices.Contains(importer.Imports, path) {
			return fmt.Sprintf("the package %s, which %s imports,", path, importer.ImportPath)
		}
	}
	return "the package " + path
}

func adviceFor(path, otherwise string) string {
	for start, text := range advice {
		if strings.HasPrefix(path, start) {
			return text
		}
	}
	return otherwise
}
