package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// downloadEtcd returns etcd 3.5 from the user's cache. At the first call, it extracts the program from Debian 13's
// package. APT verifies the package, and works in a directory of its own, so the system's state does not change.
func downloadEtcd() (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	cache = filepath.Join(cache, "recoverkv", "etcd-3.5")
	program := filepath.Join(cache, "etcd")
	if _, err := os.Stat(program); err == nil {
		return program, nil
	}
	fmt.Fprintln(os.Stderr, "downloading", program)
	mirror, err := debianMirror()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(cache, filepath.Base(work))
	if err := os.MkdirAll(filepath.Join(dir, "lists", "partial"), 0o755); err != nil {
		return "", err
	}
	defer os.RemoveAll(dir)
	for name, text := range map[string]string{
		"trixie.list": "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] " + mirror + " trixie main\n",
		"apt.conf": fmt.Sprintf(`Dir { Etc { SourceList "/dev/null"; SourceParts %q; }; State::Lists %q; Cache %q; };`,
			dir, filepath.Join(dir, "lists"), dir),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			return "", err
		}
	}
	extract := command("sh", "-ec",
		"apt-get -c apt.conf update; apt-get -c apt.conf download etcd-server/trixie; dpkg-deb --extract *.deb root")
	extract.Dir = dir
	if _, err := output(extract); err != nil {
		return "", err
	}
	return program, os.Rename(filepath.Join(dir, "root/usr/bin/etcd"), program)
}

// debianMirror is the one that this machine's APT uses.
func debianMirror() (string, error) {
	mirrors, err := output(command("apt-get", "indextargets", "--format", "$(REPO_URI)", "Label: Debian"))
	if err != nil || mirrors == "" {
		return "", errors.New("APT knows no Debian mirror; run apt-get update, or pass -etcd PROGRAM")
	}
	return strings.Fields(mirrors)[0], nil
}
