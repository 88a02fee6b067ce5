package access

// CloseStranded has the contract of server.NodeServer.CloseStranded.
func (a *API) CloseStranded(isStranded func(subjects []string) bool) int {
	return a.server.CloseStranded(isStranded)
}
