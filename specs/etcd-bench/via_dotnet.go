package main

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"time"
)

// dotnetProgram is specs/RecoverKV.Applications/CallLoad.cs, which has the native client and both actors.
type dotnetProgram struct {
	process *exec.Cmd
	input   io.WriteCloser
	output  io.Reader
}

// application builds specs/RecoverKV.Applications once, unless RECOVERKV_APPLICATIONS names its assembly.
func application(arguments ...string) (*exec.Cmd, error) {
	const variable = "RECOVERKV_APPLICATIONS"
	if os.Getenv(variable) == "" {
		project := filepath.Join(os.Getenv("RECOVERKV_CHECKOUT"), "specs", "RecoverKV.Applications")
		build := command("dotnet", "build", project, "-c", "Release", "--disable-build-servers")
		if _, err := output(build); err != nil {
			return nil, err
		}
		_ = os.Setenv(variable, filepath.Join(project, "bin", "Release", "net10.0", "RecoverKV.Applications.dll"))
	}
	return command("dotnet", append([]string{os.Getenv(variable)}, arguments...)...), nil
}

func startDotnet(c *cluster) (p *dotnetProgram, err error) {
	arguments := []string{"calls", c.contacts(), c.actorAddresses()}
	if clientTLS != nil {
		arguments = append(arguments, tlsFile("authority.pem"), tlsFile("bench.pem"), tlsFile("bench.key"))
	}
	p = &dotnetProgram{}
	if p.process, err = application(arguments...); err != nil {
		return nil, err
	}
	p.process.Stderr = os.Stderr
	p.input, _ = p.process.StdinPipe()
	p.output, _ = p.process.StdoutPipe()
	if err := p.process.Start(); err != nil {
		return nil, err
	}
	return p, nil
}

func (p *dotnetProgram) stop() {
	_ = p.process.Process.Kill()
	_ = p.process.Wait()
}

func (p *dotnetProgram) run(via string, l load, length time.Duration) (calls, seconds float64, err error) {
	fmt.Fprintln(p.input, via, l.operation, l.data.prefix, l.data.keys, l.data.bytes, l.callers, length.Seconds())
	_, err = fmt.Fscanln(p.output, &calls, &seconds)
	return calls, seconds, err
}

func driveDotnet(via string) driver {
	return func(c *callers, l load) (_ float64, _ usage, err error) {
		if c.dotnet == nil {
			if c.dotnet, err = startDotnet(c.cluster); err != nil {
				return 0, usage{}, err
			}
		}
		if _, _, err = c.dotnet.run(via, l, c.leadIn(l, via, true)); err != nil {
			return 0, usage{}, err
		}
		before := c.usage()
		calls, seconds, err := c.dotnet.run(via, l, duration(*seconds))
		return calls / seconds, c.usagePer(calls, before), err
	}
}
