//go:build amd64 || arm64

package outbound

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	// landlockWithPorts is the first version of Landlock's ABI with network rules.
	landlockWithPorts = 4
	// landlockPortRule is LANDLOCK_RULE_NET_PORT.
	landlockPortRule = 2
)

func hasPortRules() bool {
	version, _, errno := unix.Syscall(unix.SYS_LANDLOCK_CREATE_RULESET, 0, 0, unix.LANDLOCK_CREATE_RULESET_VERSION)
	return errno == 0 && version >= landlockWithPorts
}

// restrictPorts lets the calling thread connect only to some TCP ports, if the kernel has such rules.
func restrictPorts(ports []uint16) error {
	if !hasPortRules() {
		return nil
	}
	handled := unix.LandlockRulesetAttr{Handled_access_net: unix.LANDLOCK_ACCESS_NET_CONNECT_TCP}
	ruleset, _, errno := unix.Syscall(unix.SYS_LANDLOCK_CREATE_RULESET, uintptr(unsafe.Pointer(&handled)), unsafe.Sizeof(handled), 0)
	if errno != 0 {
		return errno
	}
	defer unix.Close(int(ruleset))
	for _, port := range ports {
		rule := [2]uint64{unix.LANDLOCK_ACCESS_NET_CONNECT_TCP, uint64(port)} // a landlock_net_port_attr
		if _, _, errno := unix.Syscall6(unix.SYS_LANDLOCK_ADD_RULE, ruleset, landlockPortRule, uintptr(unsafe.Pointer(&rule)), 0, 0, 0); errno != 0 {
			return errno
		}
	}
	if _, _, errno := unix.Syscall(unix.SYS_LANDLOCK_RESTRICT_SELF, ruleset, 0, 0); errno != 0 {
		return errno
	}
	return nil
}
