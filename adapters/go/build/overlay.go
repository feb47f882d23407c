// Describes the changes to the standard library for "go build -overlay". The installation itself stays as it is.

package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
)

// An overlay cannot add a folder to the standard library, so our package takes one that is empty for WASI.
const ownPackage, borrowedPackage = "internal/wasi", "internal/routebsd"

var constraint = regexp.MustCompile(`(?m)^(\x{feff})?//(go:build| ?\+build) .*`)

// The content of each changed file, by its path. Nil removes a file.
type overlay map[string][]byte

// standardOverlay combines the folder "overlay" of the adapter with the lists in changes.go.
func standardOverlay(t *tool) (overlay, error) {
	changes, library := overlay{}, filepath.Join(t.settings.GOROOT, "src")
	for _, name := range removed {
		changes[filepath.Join(library, name)] = nil
	}

	for _, name := range enabled {
		source, err := os.ReadFile(filepath.Join(library, name))
		if err != nil {
			return nil, misfit(t, "it lacks "+name)
		}
		changes[filepath.Join(library, name)] = withoutConstraints(source)
	}

	for _, edit := range edits {
		if !changes.apply(edit, library) {
			return nil, misfit(t, fmt.Sprintf("%s lacks %q", edit.files, edit.old))
		}
	}

	own := os.DirFS(filepath.Join(t.Adapter, "overlay"))
	return changes, fs.WalkDir(own, ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			var source []byte
			source, err = fs.ReadFile(own, name)
			path := filepath.Join(library, strings.Replace(name, ownPackage, borrowedPackage, 1))
			changes[path] = bytes.ReplaceAll(source, []byte(ownPackage), []byte(borrowedPackage))
		}
		return err
	})
}

// apply reports whether one of the files has the old text exactly once.
func (changes overlay) apply(edit edit, library string) (isApplied bool) {
	names, _ := fs.Glob(os.DirFS(library), edit.files)
	for _, name := range names {
		path := filepath.Join(library, name)
		source, isChanged := changes[path]
		if !isChanged {
			source, _ = os.ReadFile(path)
		}

		if bytes.Count(source, []byte(edit.old)) == 1 {
			changes[path], isApplied = bytes.Replace(source, []byte(edit.old), []byte(edit.new), 1), true
		}
	}
	return isApplied
}

// write returns the path for the flag.
func (changes overlay) write(folder string) (string, error) {
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return "", err
	}

	replaced := map[string]string{}
	for path, content := range changes {
		if replaced[path] = ""; content == nil {
			continue
		}
		replaced[path] = filepath.Join(folder, strconv.Itoa(len(replaced))+".go")
		if err := os.WriteFile(replaced[path], content, 0o644); err != nil {
			return "", err
		}
	}

	text, err := json.Marshal(map[string]any{"Replace": replaced})
	if err != nil {
		return "", err
	}
	path := filepath.Join(folder, "overlay.json")
	return path, os.WriteFile(path, text, 0o644)
}

// withoutConstraints keeps the numbers of the lines.
func withoutConstraints(source []byte) []byte {
	return constraint.ReplaceAll(source, nil)
}

func misfit(t *tool, reason string) error {
	return fmt.Errorf("minicloud cannot add a network to %s, because %s: install Go 1.26 or 1.27, or upgrade minicloud", t.settings.GOVERSION, reason)
}
