//go:build linux

// Command delaylink joins pairs of network interfaces by links with a delay, for a kernel without tc's netem:
//
//	delaylink 1ms FROM:TO...
//
// An Ethernet frame that arrives at FROM leaves through TO after the delay. A frame in the other direction passes at once. Frames keep
// their order. On a busy machine they also wait for the CPU, so the delay is a minimum. It needs CAP_NET_RAW, and runs until it is killed.
package main

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"syscall"
	"time"
)

const (
	// Options of packet(7) that package syscall lacks.
	packetVnetHdr        = 15
	packetIgnoreOutgoing = 23

	// allProtocols is ETH_P_ALL in network byte order, on a little-endian machine.
	allProtocols = syscall.ETH_P_ALL << 8

	// maxFrameBytes has room for the headers and the 64 KiB that TCP leaves to an interface to segment.
	maxFrameBytes = 128 << 10
	// The kernel drops frames beyond these two queues, as a switch does. It limits the first to net.core.rmem_max.
	socketBufferBytes = 4 << 20
	queueFrames       = 4096
)

func main() {
	fmt.Fprintln(os.Stderr, "delaylink:", run(os.Args[1:]))
	os.Exit(1)
}

// run returns only with an error.
func run(args []string) error {
	if len(args) < 2 {
		return errors.New("expected a delay, and pairs of interfaces as FROM:TO")
	}
	delay, err := time.ParseDuration(args[0])
	if err != nil {
		return err
	}
	failed := make(chan error)
	for _, pair := range args[1:] {
		fromName, toName, _ := strings.Cut(pair, ":")
		from, err := openInterface(fromName)
		if err != nil {
			return fmt.Errorf("interface %q: %w", fromName, err)
		}
		to, err := openInterface(toName)
		if err != nil {
			return fmt.Errorf("interface %q: %w", toName, err)
		}
		go forward(from, to, delay, failed)
		go forward(to, from, 0, failed)
	}
	return <-failed
}

// openInterface returns a socket that reads the frames that arrive at an interface, and sends frames through it.
func openInterface(name string) (*os.File, error) {
	device, err := net.InterfaceByName(name)
	if err != nil {
		return nil, err
	}
	// With protocol 0 the socket gets no frames of other interfaces before it is bound.
	fd, err := syscall.Socket(syscall.AF_PACKET, syscall.SOCK_RAW|syscall.SOCK_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	err = errors.Join(
		// A veth computes no checksums and cuts no segments. The virtio header tells the receiver so.
		syscall.SetsockoptInt(fd, syscall.SOL_PACKET, packetVnetHdr, 1),
		syscall.SetsockoptInt(fd, syscall.SOL_PACKET, packetIgnoreOutgoing, 1),
		syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_RCVBUF, socketBufferBytes),
		syscall.Bind(fd, &syscall.SockaddrLinklayer{Protocol: allProtocols, Ifindex: device.Index}),
	)
	if err != nil {
		return nil, errors.Join(err, syscall.Close(fd))
	}
	return os.NewFile(uintptr(fd), name), nil
}

// forward copies frames in one direction. It reads on while earlier frames wait, so that the delay does not limit the throughput.
func forward(from, to *os.File, delay time.Duration, failed chan<- error) {
	type frame struct {
		data []byte
		due  time.Time
	}
	queue := make(chan frame, queueFrames)
	go func() {
		for f := range queue {
			time.Sleep(time.Until(f.due))
			// ENOBUFS is a frame that a full queue has dropped.
			if _, err := to.Write(f.data); err != nil && !errors.Is(err, syscall.ENOBUFS) {
				failed <- err
			}
		}
	}()
	buffer := make([]byte, maxFrameBytes)
	for {
		n, err := from.Read(buffer)
		if err != nil {
			failed <- err
			return
		}
		queue <- frame{bytes.Clone(buffer[:n]), time.Now().Add(delay)}
	}
}
