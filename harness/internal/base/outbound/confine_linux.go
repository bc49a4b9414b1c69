//go:build amd64 || arm64

package outbound

import (
	"errors"
	"fmt"
	"runtime"

	"golang.org/x/sys/unix"
)

// Confine calls start, and confines the programs that it starts from its own goroutine. It returns the first refused destinations.
// Programs that outlive start can no longer connect or bind at all. After an *UnavailableError, start has not been called.
func Confine(rules Rules, start func()) (refused []Destination, err error) {
	ended, err := unix.Eventfd(0, unix.EFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("eventfd: %w", err)
	}
	defer unix.Close(ended)

	var listener int
	confined, done := make(chan error), make(chan struct{})
	go func() {
		defer close(done)
		// Both restrictions belong to the thread, and pass to its children. It stays locked, so that no other goroutine ever runs on it.
		runtime.LockOSThread()
		var err error
		listener, err = confineThread(rules)
		confined <- err
		if err == nil {
			start()
			_, _ = unix.Write(ended, []byte{1, 0, 0, 0, 0, 0, 0, 0}) // only an overflow of its counter fails
		}
	}()
	if err := <-confined; err != nil {
		return nil, &UnavailableError{err}
	}
	s := &supervisor{rules: rules, bound: map[string]bool{}}
	err = errors.Join(s.serve(listener, ended), unix.Close(listener))
	<-done
	return s.refused, err
}

// confineThread restricts the calling thread for ever. It returns the descriptor on which its system calls arrive.
func confineThread(rules Rules) (listener int, err error) {
	if listener, err = interceptConnections(); err != nil { // which also sets no_new_privs, as Landlock requires
		return 0, err
	}
	if err := restrictPorts(append([]uint16{rules.Address.Port()}, rules.Ports...)); err != nil {
		return 0, errors.Join(fmt.Errorf("applying the rules of Landlock: %w", err), unix.Close(listener))
	}
	return listener, nil
}
