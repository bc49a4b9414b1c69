package pgwire

import (
	"crypto/tls"
)

// authOptions are the options for authentication: those of Options until SetAccess is called.
type authOptions struct {
	tls      *tls.Config
	password func(user string) (Secret, bool)
	decoy    Secret
	// binding is the channel binding data of the server's certificate: see channelBinding.
	binding []byte
}

func newAuthOptions(o Options) *authOptions {
	return &authOptions{o.TLS, o.Password, o.Decoy, channelBinding(o.TLS)}
}

// SetAccess replaces Options.TLS, Password and Decoy for new connections, for example after a password has changed or a
// certificate was renewed. Existing connections remain. It returns ErrTrust if password is nil and a listener is not on
// loopback.
func (s *Server) SetAccess(config *tls.Config, password func(user string) (Secret, bool), decoy Secret) error {
	o := s.o
	o.TLS, o.Password, o.Decoy = config, password, decoy
	o, err := o.withDefaults()
	if err != nil {
		return err
	}
	if err := checkPeers(s.e, password); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for l := range s.listeners {
		if err := checkListener(l.Addr(), password); err != nil {
			return err
		}
	}
	s.auth.Store(newAuthOptions(o))
	return nil
}
