package auth

// linkMechanism marks the client of cluster links. A principal would not do, since a delegation token can have any owner.
const linkMechanism = "(cluster link)"

// NewLinkClient returns the client in whose name a node runs cluster links. It has every permission, and no quota.
func NewLinkClient() *Client {
	return &Client{Principal: Principal{Type: "Node", Name: "links"}, ID: "troupe-link", Mechanism: linkMechanism}
}

// IsLink reports whether a client is that of NewLinkClient.
func (c *Client) IsLink() bool { return c != nil && c.Mechanism == linkMechanism }
