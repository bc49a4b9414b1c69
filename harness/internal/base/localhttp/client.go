package localhttp

import (
	"net/http"
	"net/url"
)

// Do sends a request without a body. If the server asks for a password, Do repeats the request with login, unless that is nil. HTTP is
// not encrypted, so a password only goes to this machine.
func Do(r *http.Request, login *url.Userinfo) (*http.Response, error) {
	answer, err := http.DefaultClient.Do(r)
	password, _ := login.Password()
	if err != nil || answer.StatusCode != http.StatusUnauthorized || password == "" || !IsLoopback(r.URL.Host) {
		return answer, err
	}
	_ = answer.Body.Close() // it has only the reason
	r.SetBasicAuth(login.Username(), password)
	return http.DefaultClient.Do(r)
}
