package main

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"
)

type kind int

const (
	recoverKV kind = iota
	etcd
	// A minimal store answers only Put and Range, and need not keep the keys.
	minimal
)

// store is a column of the comparison.
type store struct {
	name string
	kind kind
	// A path, or the command template of a minimal store.
	program string
	version string
	port    int
	// Whether a JIT compiler may run it.
	managed bool
}

func (s *store) warmupTime() time.Duration {
	if !s.managed {
		return duration(*warmup / 6)
	}
	return duration(*warmup)
}

// selectStores returns the stores that the command line names, ready to start. etcd is the last.
func selectStores(programs []string) (selected []*store, err error) {
	var all []*store
	for i, argument := range programs {
		if strings.HasPrefix(argument, "-") {
			return nil, fmt.Errorf("%s: options must come before the programs", argument)
		}
		name, program, named := strings.Cut(argument, "=")
		if !named {
			if name, program = "RecoverKV", argument; i > 0 {
				name = fmt.Sprint("RecoverKV-", i+1)
			}
		}
		all = append(all, &store{name: name, program: program})
	}
	if len(all) == 0 {
		all = append(all, &store{name: "RecoverKV"})
	}
	if strings.TrimSpace(*other) != "" {
		all = append(all, &store{name: "other", kind: minimal, program: *other, port: *otherPort})
	}
	if *etcdProgram != "none" {
		all = append(all, &store{name: "etcd", kind: etcd, program: *etcdProgram})
	}
	var names []string
	for i, s := range all {
		if names = append(names, s.name); *hold != "" && *hold != s.name {
			continue
		}
		if s.port == 0 {
			s.port = *firstPort + 10*i
		}
		if err := s.obtain(); err != nil {
			return nil, fmt.Errorf("%s: %w", s.name, err)
		}
		selected = append(selected, s)
	}
	if len(selected) == 0 {
		return nil, fmt.Errorf("-hold: expected one of %s, got %q", strings.Join(names, ", "), *hold)
	}
	return selected, nil
}

func (s *store) obtain() (err error) {
	switch {
	case s.kind == minimal:
		s.managed = true
		_, err = exec.LookPath(strings.Fields(s.program)[0])
		return err
	case s.program == "" && s.kind == etcd:
		s.program, err = downloadEtcd()
	case s.program == "":
		s.program, err = publishCheckout()
	}
	if err != nil {
		return err
	}
	_, err = os.Stat(s.program + ".dll")
	s.managed = err == nil
	text, err := output(command(s.program, "--version"))
	s.version = regexp.MustCompile(`\d+\.\d+\.\d+`).FindString(text)
	return err
}

// publishCheckout builds the program as the release tarball has it.
func publishCheckout() (string, error) {
	fmt.Fprintln(os.Stderr, "publishing RecoverKV")
	bin := filepath.Join(work, "bin")
	script := filepath.Join(os.Getenv("RECOVERKV_CHECKOUT"), "packaging", "publish.sh")
	_, err := output(command(script, bin, "", "--disable-build-servers"))
	return filepath.Join(bin, "recoverkv"), err
}

// command is a child process that does not outlive this one.
func command(program string, arguments ...string) *exec.Cmd {
	process := exec.CommandContext(running, program, arguments...)
	process.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return process
}

func output(process *exec.Cmd) (string, error) {
	var stderr bytes.Buffer
	process.Stderr = &stderr
	stdout, err := process.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s%s", process, err, stdout, &stderr)
	}
	return strings.TrimSpace(string(stdout)), nil
}
