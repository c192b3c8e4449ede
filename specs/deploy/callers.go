// The load of proxies.sh: four callers put and get through the proxy on this machine, and a watch counts their puts.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/pkg/transport"
)

const stall = 2 * time.Second

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	name := flag.String("name", "", "the proxy")
	until := flag.String("until", "", "the file that ends the run; FILE.ready marks its start")
	cert := flag.String("cert", "", "a client certificate, without .pem")
	user := flag.String("user", "", "NAME:PASSWORD")
	mayFail := flag.Bool("may-fail", false, "whether a write may fail")
	flag.Parse()
	files := transport.TLSInfo{TrustedCAFile: "cluster/authority.pem"}
	if *cert != "" {
		files.CertFile, files.KeyFile = *cert+".pem", *cert+".key"
	}
	config := clientv3.Config{Endpoints: []string{"https://127.0.0.1:2379"}, TLS: must(files.ClientConfig())}
	config.Username, config.Password, _ = strings.Cut(*user, ":")
	client := must(clientv3.New(config))
	all, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	first := must(client.Put(all, "start", "")).Header.Revision
	events := client.Watch(all, "key", clientv3.WithRev(first))
	must(os.Create(*until + ".ready"))

	var gate sync.Mutex
	var callers sync.WaitGroup
	var calls, failures int
	var longest time.Duration
	timed := func(call func() error) {
		began := time.Now()
		err := call()
		gate.Lock()
		defer gate.Unlock()
		calls++
		if took := time.Since(began); took > longest {
			longest = took
		}
		if err != nil {
			failures++
			log.Print(err)
		}
	}
	for i := 0; i < 4; i++ {
		callers.Add(1)
		go func() {
			defer callers.Done()
			for _, err := os.Stat(*until); err != nil && all.Err() == nil; _, err = os.Stat(*until) {
				timed(func() error { _, err := client.Put(all, "key", "value"); return err })
				timed(func() error { must(client.Get(all, "key")); return nil })
				time.Sleep(20 * time.Millisecond)
			}
		}()
	}
	callers.Wait()

	last := must(client.Put(all, "key", "last")).Header.Revision
	for next := first + 1; next <= last; {
		response, isOpen := <-events
		if !isOpen || response.Err() != nil {
			log.Fatal("the watch has ended: ", response.Err())
		}
		for _, event := range response.Events {
			if event.Kv.ModRevision != next {
				log.Fatal("the watch has missed revision ", next)
			}
			next++
		}
	}
	fmt.Printf("%s: %d calls, %d failed, the longest took %v\n", *name, calls, failures, longest.Round(time.Millisecond))
	if longest >= stall || failures > 0 && !*mayFail {
		os.Exit(1)
	}
}
