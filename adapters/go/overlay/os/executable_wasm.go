//go:build wasip1

// The path of the program. The shell of a task passes it as the first argument, even for a name from PATH.

package os

import "internal/filepathlite"

var initialFolder, _ = Getwd()

func executable() (string, error) {
	if filepathlite.IsAbs(Args[0]) {
		return Args[0], nil
	}
	return filepathlite.Clean(initialFolder + "/" + Args[0]), nil
}
