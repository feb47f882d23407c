// Runs the user's go command.

package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
)

var (
	forTask  = []string{"GOOS=wasip1", "GOARCH=wasm", "CGO_ENABLED=0"}
	forLinux = []string{"GOOS=linux", "GOARCH=amd64"}
)

type tool struct {
	*request
	settings struct {
		GOROOT, GOVERSION, GOMODCACHE, GOWORK string
	}
}

func newTool(wanted *request) (*tool, error) {
	t := &tool{request: wanted}
	if path, _, hasVersion := strings.Cut(t.Package[0], "@"); hasVersion {
		// Only the packages of a module can be ported.
		t.Folder = t.Work
		if _, err := t.run(nil, "mod", "init", "installed"); err != nil {
			return nil, err
		}
		if _, err := t.run(nil, "get", t.Package[0]); err != nil {
			return nil, err
		}
		t.Package = []string{path}
	}

	settings, err := t.run(nil, "env", "-json")
	if err != nil {
		return nil, err
	}
	return t, json.Unmarshal(settings, &t.settings)
}

// flags returns those that listing and building share. An image has no files with time zones.
func (t *tool) flags() []string {
	tags := strings.Join(append([]string{"timetzdata"}, t.Tags...), ",")
	return append([]string{"-tags=" + tags, "-trimpath", "-buildvcs=false"}, t.Flags...)
}

func (t *tool) listForLinux() (packages, error) {
	cgo := "CGO_ENABLED=0"
	if t.HasCgo {
		cgo = "CGO_ENABLED=1"
	}
	fields := "-json=ImportPath,Name,Dir,Standard,DepOnly,Module,Imports,CgoFiles"
	args := slices.Concat([]string{"list", "-deps", fields}, t.flags(), t.Package)

	listed, err := t.run(append(forLinux, cgo), args...)
	if err != nil {
		return nil, err
	}
	return readPackages(listed)
}

// vendor copies the dependencies into the project. Go accepts no overlay for its cache of modules.
func (t *tool) vendor() error {
	command := "work"
	if t.settings.GOWORK == "" || t.settings.GOWORK == "off" {
		command = "mod"
	}
	t.Flags = append(t.Flags, "-mod=vendor")
	_, err := t.run(nil, command, "vendor")
	return err
}

// run returns the standard output.
func (t *tool) run(variables []string, args ...string) ([]byte, error) {
	var output bytes.Buffer
	command := t.command(variables, args)
	command.Stdout, command.Stderr = &output, os.Stderr
	if err := command.Run(); err != nil {
		return nil, fmt.Errorf("'go %s' fails for %s (%w): see its output above", args[0], t.Package[0], err)
	}
	return output.Bytes(), nil
}

func (t *tool) command(variables, args []string) *exec.Cmd {
	command := exec.Command("go", args...)
	command.Dir = t.Folder
	command.Env = append(command.Environ(), variables...)
	return command
}
