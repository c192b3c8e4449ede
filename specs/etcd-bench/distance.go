package main

import (
	"fmt"
	"net"
	"time"
)

// peerHost is where nodes listen for their peers. With -round-trip, relays have their advertised addresses.
func peerHost() string {
	if *roundTrip > 0 {
		return "127.0.0.2"
	}
	return "127.0.0.1"
}

func (c *cluster) startRelays() error {
	for i := 0; i <= members && *roundTrip > 0; i++ {
		listener, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", c.peerPort(i)))
		if err != nil {
			return err
		}
		c.relays = append(c.relays, listener)
		go relay(listener, fmt.Sprint(peerHost(), ":", c.peerPort(i)))
	}
	return nil
}

func relay(listener net.Listener, target string) {
	for {
		near, err := listener.Accept()
		if err != nil {
			return
		}
		go func() {
			// TCP's own handshake.
			sleep(*roundTrip)
			far, err := net.Dial("tcp", target)
			if err != nil {
				_ = near.Close()
				return
			}
			go copyDelayed(near, far)
			copyDelayed(far, near)
		}()
	}
}

// copyDelayed delays the data, and its end, by half a round trip.
func copyDelayed(from, to net.Conn) {
	type chunk struct {
		data []byte
		due  time.Time
	}
	chunks := make(chan chunk, 1024)
	go func() {
		defer close(chunks)
		buffer := make([]byte, 64<<10)
		for {
			count, err := from.Read(buffer)
			chunks <- chunk{append([]byte(nil), buffer[:count]...), time.Now().Add(*roundTrip / 2)}
			if err != nil {
				return
			}
		}
	}()
	for next := range chunks {
		time.Sleep(time.Until(next.due))
		// The other direction notices a failure, and ends this one.
		_, _ = to.Write(next.data)
	}
	_ = to.Close()
}
