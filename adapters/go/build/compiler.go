// Compiles a program, and tries other files for the packages that fail.

package main

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// Go writes the first above the errors of a package, and the second if it has no file for the platform.
var failedPackage = regexp.MustCompile(`(?m)^# (\S+)|(\S+): build constraints exclude all Go files`)

type compiler struct {
	tool     *tool
	packages packages
	// By import path. A dependency gets one when it fails.
	ports map[string]*port
}

func newCompiler(tool *tool, all packages) *compiler {
	c := &compiler{tool, all, map[string]*port{}}
	for _, p := range all.withoutStandard() {
		// Without its files for Linux, a package could compile, and lack what they register.
		if p.isOfProject() && p.ImportPath != "command-line-arguments" {
			c.ports[p.ImportPath] = newPort(p, tool.Tags)
		}
	}
	return c
}

// compile returns the module. Each round moves on with at least one port, so the loop ends.
func (c *compiler) compile() ([]byte, error) {
	path := filepath.Join(c.tool.Work, "module.wasm")
	for {
		output, err := c.build(path)
		if err == nil {
			return c.read(path)
		}
		if output == "" {
			return nil, err
		}
		if strings.Contains(output, "no space left on device") {
			return nil, errors.New("the disk is full: free some space, or set MINICLOUD_CACHE_DIR and GOCACHE to folders on another disk")
		}

		failed := failedPackages(output)
		canRetry, err := c.moveOn(failed)
		if err != nil {
			return nil, err
		}
		if !canRetry {
			fmt.Fprint(os.Stderr, output)
			return nil, c.explain(failed)
		}
	}
}

func (c *compiler) build(path string) (output string, err error) {
	changes, err := standardOverlay(c.tool)
	if err != nil {
		return "", err
	}
	for _, port := range c.ports {
		if err := port.addTo(changes); err != nil {
			return "", err
		}
	}
	file, err := changes.write(filepath.Join(c.tool.Work, "_overlay"))
	if err != nil {
		return "", err
	}

	command := []string{"build"}
	if c.tool.IsTest {
		command = []string{"test", "-c", "-vet=off"}
	}
	args := slices.Concat(command, []string{"-overlay=" + file, "-o=" + path}, c.tool.flags(), c.tool.Package)
	printed, err := c.tool.command(forTask, args).CombinedOutput()
	return string(printed), err
}

func (c *compiler) read(path string) ([]byte, error) {
	module, err := os.ReadFile(path)
	if err == nil && !strings.HasPrefix(string(module[:min(len(module), len(preamble))]), preamble) {
		return nil, fmt.Errorf("%s is no program: build the package that has the function main", c.tool.Package[0])
	}
	return module, err
}

func failedPackages(output string) (paths []string) {
	for _, match := range failedPackage.FindAllStringSubmatch(output, -1) {
		paths = append(paths, match[1]+match[2])
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

// moveOn chooses the next files for each package, and reports whether any had some left.
func (c *compiler) moveOn(failed []string) (hasChanged bool, err error) {
	for _, path := range failed {
		p := c.packages[path]
		if p == nil || p.Standard || path == "command-line-arguments" {
			continue
		}

		if c.ports[path] == nil {
			if strings.HasPrefix(p.Dir, c.tool.settings.GOMODCACHE+"/") {
				if p, err = c.vendored(path); err != nil {
					return false, err
				}
			}
			c.ports[path] = newPort(p, c.tool.Tags)
		}
		hasChanged = c.ports[path].moveOn() || hasChanged
	}
	return hasChanged, nil
}

func (c *compiler) vendored(path string) (p *goPackage, err error) {
	if err = c.tool.vendor(); err == nil {
		c.packages, err = c.tool.listForLinux()
	}
	return c.packages[path], err
}

func (c *compiler) explain(failed []string) error {
	for _, path := range failed {
		switch p := c.packages[path]; {
		case p != nil && p.Standard && !c.tool.IsTest:
			return misfit(c.tool, "its package "+path+" does not compile")
		case p != nil && !p.Standard && !p.isOfProject():
			remedy := adviceFor(path, "try its latest version, or replace it")
			return fmt.Errorf("%s does not compile for GOOS=wasip1: %s", c.packages.describe(path), remedy)
		}
	}
	return errors.New("the project does not compile for GOOS=wasip1: see the errors above")
}

// notes names the files that the project has in a container, but not here.
func (c *compiler) notes() (notes []string) {
	for _, path := range slices.Sorted(maps.Keys(c.ports)) {
		if lacking := c.ports[path].lacking(); len(lacking) > 0 && c.packages[path].isOfProject() {
			notes = append(notes, fmt.Sprintf("the package %s is built without these files for Linux: %s", path, strings.Join(lacking, ", ")))
		}
	}
	return notes
}
