package kafka

// Disconnect closes all connections, so that their clients look up the leaders and repeat their requests.
func (s *Server) Disconnect(reason string) {
	for _, c := range s.connections.Connections() {
		c.Close(reason)
	}
}
