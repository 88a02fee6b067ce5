package server

import "bytes"

// CloseStranded closes the connections of the clients for which isStranded is true, and returns their number. isStranded gets the subjects
// to which a client has published lately, and its tails. A client gets no error, since NATS's libraries take some for final.
func (s *NodeServer) CloseStranded(isStranded func(subjects []string) bool) int {
	return s.pace.usages.closeStranded(isStranded)
}

// CloseStranded has the contract of NodeServer.CloseStranded.
func (s *LoginServer) CloseStranded(isStranded func(subjects []string) bool) int {
	return s.pace.usages.closeStranded(isStranded)
}

func (us *usages) closeStranded(isStranded func(subjects []string) bool) (closed int) {
	for _, found := range us.all.Range {
		u := found.(*usage)
		if client := u.server.Load(); client != nil && isStranded(client.usedSubjects()) {
			_ = u.socket.Close() // the server notices it, and closes the connection
			closed++
		}
	}
	return closed
}

// usedSubjects returns the allowed subjects in the cache of the client's permissions, and its tails.
func (in *internals) usedSubjects() (all []string) {
	if cache, _ := permissionCache(in.client); cache != nil {
		for key, value := range cache.Range {
			subject, _ := key.(string)
			if allowed, _ := value.(bool); allowed {
				all = append(all, subject)
			}
		}
	}
	in.subjects(maxSubscriptions, func(subject []byte) {
		if bytes.HasPrefix(subject, []byte("troupe.")) { // clientPermissions allow only tails there
			all = append(all, string(subject))
		}
	})
	return all
}
