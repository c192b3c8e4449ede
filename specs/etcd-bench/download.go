package main

import (
	"os"
	"path/filepath"
	"strings"
)

// downloadEtcd returns etcd 3.5 from the user's cache.
func downloadEtcd() (string, error) {
	script := command(filepath.Join(os.Getenv("RECOVERKV_CHECKOUT"), "specs", "etcd-3.5.sh"))
	script.Stderr = os.Stderr
	directory, err := script.Output()
	return filepath.Join(strings.TrimSpace(string(directory)), "etcd"), err
}
