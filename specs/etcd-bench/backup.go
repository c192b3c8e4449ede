package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

func (c *cluster) file(name string) string { return filepath.Join(c.dir, name) }

// enableArchive restarts the nodes with an encrypted archive. It is a directory, so that no S3 server takes CPU time.
func (c *cluster) enableArchive() error {
	err := os.Mkdir(c.file("archive"), 0o700)
	if err == nil {
		_, err = output(command(c.program, "archive", "keygen", c.file("keys")))
	}
	if err == nil {
		err = c.restartAll(func(int) string {
			return fmt.Sprintf("archive { url = %q, key-file = %q }", c.file("archive"), c.file("keys"))
		})
	}
	if err != nil {
		return err
	}
	return c.awaitArchive()
}

// awaitArchive makes a write, and waits until the archive has it.
func (c *cluster) awaitArchive() error {
	last, err := c.clients[c.leader].Put(running, key(0), value(0))
	if err != nil {
		return err
	}
	var status string
	for end := time.Now().Add(5 * time.Minute); time.Now().Before(end) && sleep(500*time.Millisecond); {
		status, _ = output(command(c.program, "status", "--contact", c.contacts()))
		if strings.Contains(status, fmt.Sprintf("restorable to revision %d,", last.Header.Revision)) {
			return nil
		}
	}
	return fmt.Errorf("the archive lacks revision %d after 5 minutes:\n%s", last.Header.Revision, status)
}

// restoreFromArchive restores the data directories of three nodes from an archive that was on during the fill.
func restoreFromArchive(c *cluster) ([]figure, error) {
	if c.kind != recoverKV {
		return nil, nil
	}
	err := c.enableArchive()
	if err == nil {
		err = fill(c.clients[c.leader], 0, *keyCount, 100)
	}
	if err == nil {
		err = c.awaitArchive()
	}
	if err != nil {
		return nil, err
	}
	return c.timeCommand("Restore from an archive",
		c.program, "restore", c.file("archive"), c.file("restored"), "--key-file", c.file("keys"))
}

// exportAndImport saves a snapshot in etcd's format, and restores one node from it, with each store's own commands.
func exportAndImport(c *cluster) ([]figure, error) {
	snapshot, restored := c.file("snapshot.db"), c.file("restored")
	save := []string{c.program, "export", "--etcd-snapshot", snapshot, "--contact", c.contacts()}
	restore := []string{c.program, "restore", snapshot, restored, "--nodes", "n0"}
	if tools := filepath.Dir(c.program); c.kind == etcd {
		save = []string{filepath.Join(tools, "etcdctl"), "snapshot", "save", snapshot, "--endpoints", c.clientURL(0)}
		restore = []string{filepath.Join(tools, "etcdutl"), "snapshot", "restore", snapshot, "--data-dir", restored}
	}
	if err := fill(c.clients[c.leader], 0, *keyCount, 100); err != nil {
		return nil, err
	}
	exported, err := c.timeCommand("Export of a snapshot", save...)
	if err != nil {
		return nil, err
	}
	imported, err := c.timeCommand("Import of that snapshot", restore...)
	return append(exported, imported...), err
}

// timeCommand runs a command once the nodes are idle. Linux never reports a peak below that of this process, whose
// memory the child shares until its exec.
func (c *cluster) timeCommand(title string, line ...string) ([]figure, error) {
	c.settle()
	process, begun := command(line[0], line[1:]...), time.Now()
	if _, err := output(process); err != nil {
		return nil, err
	}
	kibibytes := process.ProcessState.SysUsage().(*syscall.Rusage).Maxrss
	return []figure{
		lower(fmt.Sprintf("%s, %s keys (s)", title, number(float64(*keyCount))), time.Since(begun).Seconds()),
		lower("The command's peak resident MB", float64(kibibytes)*1024/1e6),
	}, nil
}
